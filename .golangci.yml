# golangci-lint v2.16.0 (.ci/tools installs it). The most important rules are
# those on imports between folders, under depguard.
version: "2"

run:
  relative-path-mode: cfg
  build-tags: [nodynamic]

formatters:
  enable: [gofumpt, gci]
  settings:
    gofumpt:
      module-path: rookery
    gci:
      sections: [standard, default, prefix(rookery)]

linters:
  default: standard
  enable:
    - bodyclose # every response body is closed
    - copyloopvar
    - depguard # who may import whom
    - durationcheck
    - errorlint # errors.Is and errors.As, and %w
    - forbidigo
    - funlen
    - gochecknoinits
    - gocritic
    - gocyclo
    - godox
    - lll
    - misspell
    - nakedret
    - nestif
    - nolintlint
    - revive
    - unconvert
    - unparam
    - wastedassign

  settings:
    errcheck:
      exclude-functions:
        # Closing what was only read from, or what has failed already, tells nothing new.
        - (io.Closer).Close
        - (io.ReadCloser).Close
        - (*os.File).Close
        - (net.Conn).Close
        - (net.Listener).Close
        - (*rookery/store.Chunk).Close
        - (*rookery/node/flight.Body).Close
        - fmt.Fprint
        - fmt.Fprintf
        - fmt.Fprintln
    lll:
      line-length: 120
      tab-width: 4
    funlen:
      lines: 60
      statements: -1
      ignore-comments: true
    staticcheck:
      checks: [all, -ST1000, -ST1003, -QF1001, -QF1008] # revive has the names and comments
    nestif:
      min-complexity: 6
    nakedret:
      max-func-lines: 10
    gocyclo:
      min-complexity: 15
    gocritic:
      disabled-checks: [ifElseChain, singleCaseSwitch, captLocal]
    godox:
      keywords: [TODO, FIXME, XXX, HACK]
    forbidigo:
      analyze-types: true
      forbid:
        - pattern: ^metrics\.(New(Counter|FloatCounter|Gauge|Histogram|PrometheusHistogram|Summary)|GetOrCreate|Register|Unregister|WritePrometheus$)
          pkg: ^github\.com/VictoriaMetrics/metrics$
          msg: a node has its own metrics.Set; the package's global one would be shared by two nodes in one process
        - pattern: ^slog\.(Debug|Info|Warn|Error|Log|SetDefault|Default)(Context|Attrs)?$
          pkg: ^log/slog$
          msg: take a *slog.Logger; the default one is shared by two nodes in one process
        - pattern: ^http\.(DefaultClient|DefaultTransport|DefaultServeMux|HandleFunc|Handle|Get|Head|Post)$
          pkg: ^net/http$
          msg: no shared clients, no shared mux
    revive:
      enable-all-rules: false
      rules:
        - name: exported
        - name: package-comments
        - name: blank-imports
        - name: context-as-argument
        - name: context-keys-type
        - name: dot-imports
        - name: error-return
        - name: error-strings
        - name: errorf
        - name: increment-decrement
        - name: indent-error-flow
        - name: range
        - name: receiver-naming
        - name: superfluous-else
        - name: time-naming
        - name: unreachable-code
        - name: use-any
        - name: var-declaration
        - name: argument-limit
          arguments: [6] # five, and a context or a testing.T
        - name: max-control-nesting
          arguments: [3]
        - name: file-length-limit
          arguments: [{max: 400, skip-comments: true, skip-blank-lines: true}]
    depguard:
      rules:
        # Folders are layers, from the lowest up. Each imports itself, and the lower ones that it lists. A name that
        # ends with $ is one package. run and cli are the top, and may import all others.
        lib:
          files: ["${base-path}/internal/lib/**", "!$test"]
          list-mode: lax
          allow: [rookery/internal/lib]
          deny: [{pkg: rookery, desc: "lib imports only the layers that its rule in .golangci.yml lists"}]
        object:
          files: ["${base-path}/internal/object/**", "!$test"]
          list-mode: lax
          allow: [rookery/internal/lib, rookery/internal/object]
          deny: [{pkg: rookery, desc: "object imports only the layers that its rule in .golangci.yml lists"}]
        leaves:
          files: ["${base-path}/{ring,store,internal/s3api,internal/tier}/**", "!$test"]
          list-mode: lax
          allow: [rookery/internal/lib, rookery/internal/object]
          deny: [{pkg: rookery, desc: "this folder imports only lib and object"}]
        retry:
          files: ["${base-path}/internal/retry/**", "!$test"]
          list-mode: lax
          allow: [rookery/internal/lib, rookery/internal/object]
          deny: [{pkg: rookery, desc: "retry imports only lib and object"}]
        # An exception: obs/history records purges.
        obs:
          files: ["${base-path}/internal/obs/**", "!$test"]
          list-mode: lax
          allow: [rookery/internal/lib, rookery/internal/object, rookery/internal/obs, rookery/internal/purge$]
          deny: [{pkg: rookery, desc: "obs imports only the layers that its rule in .golangci.yml lists"}]
        origin:
          files: ["${base-path}/internal/origin/**", "!$test"]
          list-mode: lax
          allow: [rookery/internal/lib, rookery/internal/object, rookery/internal/origin, rookery/internal/retry, rookery/internal/s3api, rookery/internal/obs]
          deny: [{pkg: rookery, desc: "origin imports only the layers that its rule in .golangci.yml lists"}]
        # purge/sqs takes its credentials from s3client.
        purge:
          files: ["${base-path}/internal/purge/**", "!$test"]
          list-mode: lax
          allow: [rookery/internal/lib, rookery/internal/object, rookery/internal/purge, rookery/internal/obs, rookery/internal/origin/s3client$]
          deny: [{pkg: rookery, desc: "purge imports only the layers that its rule in .golangci.yml lists"}]
        mirror:
          files: ["${base-path}/internal/mirror/**", "!$test"]
          list-mode: lax
          allow: [rookery/internal/lib, rookery/internal/object, rookery/internal/origin$, rookery/internal/purge$]
          deny: [{pkg: rookery, desc: "mirror imports only the layers that its rule in .golangci.yml lists"}]
        # cost/estimate reads logs from a bucket.
        cost:
          files: ["${base-path}/internal/cost/**", "!$test"]
          list-mode: lax
          allow: [rookery/internal/lib, rookery/internal/object, rookery/internal/cost, rookery/internal/origin/s3client$]
          deny: [{pkg: rookery, desc: "cost imports only the layers that its rule in .golangci.yml lists"}]
        cluster:
          files: ["${base-path}/cluster/**", "!$test"]
          list-mode: lax
          allow: [rookery/internal/lib, rookery/internal/object, rookery/cluster, rookery/internal/obs, rookery/ring]
          deny: [{pkg: rookery, desc: "cluster imports only the layers that its rule in .golangci.yml lists"}]
        peer:
          files: ["${base-path}/internal/peer/**", "!$test"]
          list-mode: lax
          allow: [rookery/internal/lib, rookery/internal/object, rookery/internal/peer, rookery/internal/obs, rookery/internal/purge$, rookery/cluster]
          deny: [{pkg: rookery, desc: "peer imports only the layers that its rule in .golangci.yml lists"}]
        prewarm:
          files: ["${base-path}/internal/prewarm/**", "!$test"]
          list-mode: lax
          allow: [rookery/internal/lib, rookery/internal/object, rookery/internal/prewarm, rookery/ring, rookery/internal/peer/mesh$]
          deny: [{pkg: rookery, desc: "prewarm imports only the layers that its rule in .golangci.yml lists"}]
        # auth/acme shares certificates through the mesh.
        auth:
          files: ["${base-path}/internal/auth/**", "!$test"]
          list-mode: lax
          allow: [rookery/internal/lib, rookery/internal/object, rookery/internal/auth, rookery/internal/s3api, rookery/internal/obs, rookery/internal/peer/mesh$]
          deny: [{pkg: rookery, desc: "auth imports only the layers that its rule in .golangci.yml lists"}]
        # S3 and other nodes are small interfaces that node declares.
        node:
          files: ["${base-path}/node/**", "!$test"]
          list-mode: lax
          allow: [rookery/internal/lib, rookery/internal/object, rookery/node, rookery/internal/retry, rookery/internal/obs, rookery/ring, rookery/store, rookery/internal/purge$]
          deny: [{pkg: rookery, desc: "node imports only the layers that its rule in .golangci.yml lists"}]
        writes:
          files: ["${base-path}/internal/writes/**", "!$test"]
          list-mode: lax
          allow: [rookery/internal/lib, rookery/internal/object, rookery/internal/writes, rookery/internal/origin, rookery/internal/purge, rookery/node$]
          deny: [{pkg: rookery, desc: "writes imports only the layers that its rule in .golangci.yml lists"}]
        # The node is a small interface that serve declares.
        serve:
          files: ["${base-path}/internal/serve/**", "!$test"]
          list-mode: lax
          allow: [rookery/internal/lib, rookery/internal/object, rookery/internal/serve, rookery/internal/s3api, rookery/internal/obs, rookery/internal/auth, rookery/internal/purge/events$]
          deny: [{pkg: rookery, desc: "serve imports only the layers that its rule in .golangci.yml lists"}]
        derive:
          files: ["${base-path}/internal/derive/**", "!$test"]
          list-mode: lax
          allow: [rookery/internal/lib, rookery/internal/object, rookery/internal/derive, rookery/internal/s3api, rookery/internal/auth, rookery/internal/serve$]
          deny: [{pkg: rookery, desc: "derive imports only the layers that its rule in .golangci.yml lists"}]
        # config checks expressions and image settings with their own parsers.
        config:
          files: ["${base-path}/internal/config/**", "!$test"]
          list-mode: lax
          allow: [rookery/internal/lib, rookery/internal/object, rookery/internal/config, rookery/internal/s3api, rookery/internal/serve/hooks/expr$, rookery/internal/derive/image/mark$, rookery/internal/derive/image/probe$, rookery/internal/derive/image/spec$]
          deny: [{pkg: rookery, desc: "config imports only the layers that its rule in .golangci.yml lists"}]
        gateway:
          files: ["${base-path}/gateway/**", "!$test"]
          list-mode: lax
          allow: [rookery/internal/lib, rookery/internal/object, rookery/gateway, rookery/internal/s3api, rookery/internal/obs, rookery/internal/auth, rookery/internal/serve]
          deny: [{pkg: rookery, desc: "gateway imports only the layers that its rule in .golangci.yml lists"}]
        admin:
          files: ["${base-path}/admin/**", "!$test"]
          list-mode: lax
          allow: [rookery/internal/lib, rookery/internal/object, rookery/admin, rookery/internal/obs, rookery/internal/auth, rookery/internal/purge, rookery/internal/cost, rookery/internal/prewarm]
          deny: [{pkg: rookery, desc: "admin imports only the layers that its rule in .golangci.yml lists"}]
        top:
          files: ["$all", "!$test", "!${base-path}/{cmd,bench,internal/cli,internal/run,internal/testkit,internal/e2e}/**"]
          list-mode: lax
          deny:
            - {pkg: rookery/internal/run, desc: run wires the other packages}
            - {pkg: rookery/internal/cli, desc: cli is for the commands}
        run:
          files: ["${base-path}/internal/run/**", "!$test"]
          list-mode: lax
          deny: [{pkg: rookery/internal/cli, desc: cli is for the commands}]
        test-support:
          files: ["$all", "!$test", "!${base-path}/{bench,internal/testkit,internal/e2e}/**"]
          list-mode: lax
          deny:
            - {pkg: rookery/internal/testkit, desc: for tests and benchmarks}
            - {pkg: rookery/internal/e2e, desc: e2e has only suites}
            - {pkg: rookery/bench, desc: bench is a program}

        # Borders within a folder.
        flight:
          files: ["$all", "!${base-path}/node/**"]
          list-mode: lax
          deny: [{pkg: rookery/node/flight, desc: only node fetches}]
        handlers:
          files: ["${base-path}/internal/serve/*.go", "!$test"]
          list-mode: lax
          deny: [{pkg: rookery/internal/serve/, desc: serve does not import its handlers}]

        # Decoders run only in workers.
        decoders:
          files:
            - "$all"
            - "!$test"
            - "!${base-path}/{bench,internal/testkit,internal/e2e}/**"
            - "!${base-path}/internal/derive/image/{codec,goengine,icc,overlay,raster,rights,vipsengine}/**"
            - "!${base-path}/cmd/rookery-vips/*.go"
            - "!${base-path}/internal/run/derive.go"
          list-mode: lax
          deny:
            - {pkg: rookery/internal/derive/image/codec, desc: decoders run only in workers}
            - {pkg: rookery/internal/derive/image/goengine, desc: decoders run only in workers}
            - {pkg: rookery/internal/derive/image/icc, desc: decoders run only in workers}
            - {pkg: rookery/internal/derive/image/overlay, desc: decoders run only in workers}
            - {pkg: rookery/internal/derive/image/raster, desc: decoders run only in workers}
            - {pkg: rookery/internal/derive/image/rights, desc: decoders run only in workers}
            - {pkg: rookery/internal/derive/image/vipsengine, desc: decoders run only in workers}
        probe:
          files: ["${base-path}/internal/derive/image/probe/*.go", "!$test"]
          list-mode: strict
          allow: [bufio$, bytes$, encoding/binary$, errors$, fmt$, image$, io$, iter$, math$, strings$, time$]
        mp4:
          files: ["${base-path}/internal/derive/video/mp4/*.go", "!$test"]
          list-mode: strict
          allow: [$gostd, github.com/Eyevinn/mp4ff/bits$]
        ffmpeg:
          files: ["${base-path}/internal/derive/video/ffmpeg/*.go", "!$test"]
          list-mode: strict
          allow: [$gostd, rookery/internal/derive/video/mp4$, rookery/internal/derive/worker$, rookery/internal/object$]

        # One library, one package.
        memberlist:
          files: ["$all", "!$test", "!${base-path}/cluster/*.go"]
          list-mode: lax
          deny: [{pkg: github.com/hashicorp/memberlist, desc: gossip belongs to cluster}]
        consistent:
          files: ["$all", "!$test", "!${base-path}/ring/*.go"]
          list-mode: lax
          deny: [{pkg: github.com/buraksezer/consistent, desc: the ring belongs to ring}]
        pebble:
          files: ["$all", "!$test", "!${base-path}/store/*.go", "!${base-path}/{bench,internal/testkit,internal/e2e}/**"]
          list-mode: lax
          deny: [{pkg: github.com/cockroachdb/pebble, desc: the index belongs to store}]
        otter:
          files: ["$all", "!$test", "!${base-path}/store/*.go", "!${base-path}/internal/lib/cache/*.go"]
          list-mode: lax
          deny: [{pkg: github.com/maypok86/otter, desc: "the hot set belongs to store, and small caches to cache"}]
        aws:
          files: ["$all", "!$test", "!${base-path}/internal/origin/s3client/*.go", "!${base-path}/internal/testkit/{sigtest,stores}/*.go", "!${base-path}/internal/purge/sqs/client.go", "!${base-path}/cmd/rookery/watch_credentials.go", "!${base-path}/internal/cli/try/offline.go"]
          list-mode: lax
          deny:
            - {pkg: github.com/aws, desc: S3 and its credentials belong to s3client; SQS belongs to sqs/client.go}
        raft:
          files: ["$all", "!$test", "!${base-path}/internal/purge/council/*.go"]
          list-mode: lax
          deny: [{pkg: github.com/hashicorp/raft, desc: the log belongs to council}]
        jwt:
          files: ["$all", "!$test", "!${base-path}/internal/auth/jwt/*.go", "!${base-path}/internal/cli/demo/*.go", "!${base-path}/{bench,internal/testkit,internal/e2e}/**", "!${base-path}/internal/cli/try/offline.go"]
          list-mode: lax
          deny:
            - {pkg: github.com/golang-jwt, desc: tokens belong to auth/jwt}
            - {pkg: github.com/MicahParks, desc: tokens belong to auth/jwt}
        yaml:
          files: ["$all", "!$test", "!${base-path}/internal/config/*.go", "!${base-path}/deploy/docker/chart.go"]
          list-mode: lax
          deny: [{pkg: github.com/goccy/go-yaml, desc: the configuration belongs to config}]
        lru:
          files: ["$all", "!$test", "!${base-path}/internal/lib/cache/*.go"]
          list-mode: lax
          deny: [{pkg: github.com/hashicorp/golang-lru, desc: small caches belong to cache}]
        kong:
          files: ["$all", "!$test", "!${base-path}/cmd/**/*.go", "!${base-path}/{bench,internal/testkit,internal/e2e}/**"]
          list-mode: lax
          deny: [{pkg: github.com/alecthomas/kong, desc: flags belong to the commands}]
        codecs:
          files: ["$all", "!$test", "!${base-path}/internal/derive/image/codec/*.go", "!${base-path}/internal/testkit/imagetest/*.go"]
          list-mode: lax
          deny: [{pkg: github.com/gen2brain, desc: WebP and AVIF belong to codec}]
        cel:
          files: ["$all", "!$test", "!${base-path}/internal/serve/hooks/expr/*.go"]
          list-mode: lax
          deny: [{pkg: cel.dev, desc: CEL belongs to expr}]
        graphql-go:
          files: ["$all", "!$test", "!${base-path}/internal/serve/graphql/*.go"]
          list-mode: lax
          deny: [{pkg: github.com/graph-gophers, desc: the GraphQL library belongs to serve/graphql}]
        gofakes3:
          files: ["$all", "!$test", "!${base-path}/internal/cli/s3demo/*.go"]
          list-mode: lax
          deny: [{pkg: github.com/johannesboyne/gofakes3, desc: the demo's S3 belongs to internal/cli/s3demo}]
        test-libraries:
          files: ["$all", "!$test"]
          list-mode: lax
          deny:
            - {pkg: pgregory.net/rapid, desc: for tests}
            - {pkg: go.uber.org/goleak, desc: for tests}
            - {pkg: github.com/santhosh-tekuri/jsonschema, desc: for tests}

  exclusions:
    generated: strict
    rules:
      # Tests are stories: long, straight, and about what a failure would show.
      - path: _test\.go|^internal/testkit/(authtest|certtest|s3test)/
        linters: [funlen, gocyclo, bodyclose, unparam, nestif, misspell, errcheck, errorlint, forbidigo]
      - path: _test\.go
        linters: [revive]
        text: "(file-length-limit|max-control-nesting|argument-limit|context-as-argument)"
      # Tests may have 140 columns, for their tables and messages. The pattern counts a tab as one.
      - path: _test\.go
        linters: [lll]
        source: '^.{0,140}$'
      # s3client.converted hands the body to its result, whose user closes it.
      - linters: [bodyclose]
        source: 'converted\('
      # A struct tag cannot be broken.
      - linters: [lll]
        source: '`[a-z]+:"'
      # Comparing a call with itself is how a test shows that it never repeats.
      - path: _test\.go
        linters: [staticcheck]
        text: SA4000
      # Closing at the end of a function that only read; who wrote closes by name.
      - linters: [errcheck]
        source: 'defer .*\.Close\(\)'
      # main wires and prints: it alone has a default logger to set.
      - path: ^cmd/
        linters: [forbidigo]
        text: slog
issues:
  max-issues-per-linter: 0
  max-same-issues: 0

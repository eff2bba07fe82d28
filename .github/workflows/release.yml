# Publishes a tag: the image and the chart in the repository's own registry, and a release with the packages.
# actionlint accepts this file, but it has not run on GitHub yet. docs/dev/testing.md has the steps before the tag.
name: Release

on:
  push:
    tags: ["v[0-9]*"]

permissions:
  contents: read

concurrency: release-${{ github.ref }}

defaults:
  run:
    shell: bash # with pipefail

jobs:
  artifacts:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - name: Check that the changelog and the chart have the tag's version
        run: .ci/release-notes "$GITHUB_REF_NAME" "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY"
      - uses: actions/setup-go@v6
        with:
          go-version: 1.27.5 # as in the Dockerfiles
          cache: false # a release uses nothing that another run has built
      - run: make dist VERSION="$GITHUB_REF_NAME"
      - name: Rename a release candidate's packages as GitHub would, so that the checksums find them
        working-directory: dist
        run: |
          shopt -s nullglob
          for file in *'~'*; do mv "$file" "${file//'~'/.}"; done
          sed -i 's/~/./g' SHA256SUMS
      - uses: actions/upload-artifact@v4
        with:
          name: rookery-${{ github.ref_name }}
          path: dist/
          if-no-files-found: error

  # Only this job may write. It can run again after a failure, because make publish accepts equal content.
  publish:
    needs: artifacts
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    permissions:
      contents: write
      packages: write
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: 1.27.5 # as in the Dockerfiles
          cache: false
      - uses: actions/download-artifact@v4
        with:
          name: rookery-${{ github.ref_name }}
          path: dist/
      - run: sha256sum -c SHA256SUMS
        working-directory: dist
      # No context has the registry's host, so the step asks the server's API, unless the repository has a variable.
      - name: Log in to the repository's registry
        env:
          GH_TOKEN: ${{ github.token }}
          HOST: ${{ vars.REGISTRY_HOST }}
        run: |
          url=${HOST:-$(gh api "$GITHUB_API_URL/packages/container-registry-url" --jq .url)}
          host=${url#https://} && host=${host%/}
          docker login "${host:?}" --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          echo "REGISTRY=$host/${GITHUB_REPOSITORY,,}" >>"$GITHUB_ENV"
      - run: make publish REGISTRY="$REGISTRY" VERSION="$GITHUB_REF_NAME" | tee "$RUNNER_TEMP/publish.log"
      - name: Create the release
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: |
          {
            .ci/release-notes "$GITHUB_REF_NAME" "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY"
            printf '\n### The image and the chart\n\n'
            grep -F @sha256: "$RUNNER_TEMP/publish.log" | sed 's/^/    /'
          } >"$RUNNER_TEMP/notes.md"
          [[ $GITHUB_REF_NAME == *-* ]] && candidate=true || candidate=false
          gh release create "$GITHUB_REF_NAME" dist/* --verify-tag --title "Rookery ${GITHUB_REF_NAME#v}" \
            --notes-file "$RUNNER_TEMP/notes.md" --prerelease="$candidate"

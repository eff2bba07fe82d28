package main

import (
	"context"
	"fmt"
	"os"
	"time"

	"rookery/internal/cli/kubernetes"
)

// kubernetesCmd has the commands of the Helm chart's init container and Jobs.
type kubernetesCmd struct {
	Zone kubernetesZoneCmd `cmd:"" help:"Write the zone of a machine into a file for node.zone_file."`
	Roll kubernetesRollCmd `cmd:"" help:"Evict the outdated pods of StatefulSets one by one."`
}

type kubernetesFlags struct {
	Account string        `help:"The directory with the service account's token and ca.crt." default:"/var/run/secrets/kubernetes.io/serviceaccount" placeholder:"DIR"`
	Timeout time.Duration `help:"How long to wait for each step; ${default} if not given." name:"patience" default:"30s" placeholder:"TIME"`
}

type kubernetesZoneCmd struct {
	kubernetesFlags
	Machine string `arg:"" help:"The machine's name in Kubernetes."`
	File    string `arg:"" help:"The file to write."`
}

// Help returns the last part of the --help text.
func (kubernetesZoneCmd) Help() string {
	return "If the zone cannot be read, the command warns, " +
		"leaves the file alone, and exits with 0, so that the pod starts.\n\n" +
		"Example:\n\n\trookery kubernetes zone worker-1 /zone/name\n"
}

// Run writes the zone's file.
func (c *kubernetesZoneCmd) Run(ctx context.Context, p *process) error {
	client, err := kubernetes.InCluster(p.getenv, c.Account)
	if err != nil {
		return err
	}
	defer client.Close()
	zone, err := client.Zone(ctx, c.Machine, c.Timeout)
	if err != nil {
		fmt.Fprintf(p.stderr, "warning: the zone is unknown: %v\n", err)
		return ctx.Err()
	}
	fmt.Fprintf(p.stdout, "%s is in the zone %s\n", c.Machine, zone)
	return os.WriteFile(c.File, []byte(zone+"\n"), 0o644)
}

type kubernetesRollCmd struct {
	kubernetesFlags
	Namespace string   `required:"" help:"The namespace of the StatefulSets."`
	Sets      []string `arg:"" help:"The names of the StatefulSets."`
	Selector  string   `required:"" help:"The labels of all pods of the StatefulSets." placeholder:"LABELS"`
}

// Help returns the last part of the --help text.
func (kubernetesRollCmd) Help() string {
	return "A pod is evicted when all others are ready. The command fails if a new pod does not become ready.\n\n" +
		"Example:\n\n" +
		"\trookery kubernetes roll --namespace cache --selector app=rookery --patience 10m rookery-a rookery-b\n"
}

// Run replaces the outdated pods.
func (c *kubernetesRollCmd) Run(ctx context.Context, p *process) error {
	client, err := kubernetes.InCluster(p.getenv, c.Account)
	if err != nil {
		return err
	}
	defer client.Close()
	rollout := kubernetes.Rollout{
		Client: client, Namespace: c.Namespace, Sets: c.Sets, Selector: c.Selector,
		Timeout: c.Timeout, Progress: p.stdout,
	}
	return rollout.Run(ctx)
}

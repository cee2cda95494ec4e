package fencing

import (
	"crypto/sha256"
	"fmt"
	"os"
	"regexp"
	"strings"
)

// Application tells production from its previews and staging copies. These
// often have the same options, and so the same bucket.
type Application struct {
	// Platform is the name that the hosting platform gives the application, such
	// as "FLY_APP_NAME=shop". It is empty on other machines.
	Platform string `json:"platform"`
	// Namespace is that of a Knative service in Kubernetes, and otherwise empty. It
	// is not part of Platform, so that a version without this field finds its own
	// name in the lease.
	Namespace string `json:"namespace,omitempty"`
	// ClusterName is that of the options. It is empty for a tool.
	ClusterName string `json:"cluster_name,omitempty"`
}

// platformVariables has the variables by which each platform names an
// application. They stay the same across its deployments, and differ in its
// previews. The first variable of a row shows that the row applies.
var platformVariables = [][]string{
	{"FLY_APP_NAME"},
	{"RENDER_SERVICE_ID"},
	{"K_SERVICE"}, // Cloud Run and Knative
	{"RAILWAY_ENVIRONMENT_ID", "RAILWAY_SERVICE_ID"},
	{"HEROKU_APP_NAME"},
	{"CONTAINER_APP_NAME", "CONTAINER_APP_ENV_DNS_SUFFIX"}, // Azure
}

// previewMark ends the name of an application that Render calls a preview.
const previewMark = " (preview)"

// FindApplication returns the application that runs this process.
func FindApplication(clusterName string) Application {
	platform, namespace := findPlatform(os.Getenv, os.ReadFile)
	return Application{
		Platform:    strings.ToValidUTF8(platform, "?"),
		Namespace:   strings.ToValidUTF8(namespace, "?"),
		ClusterName: strings.ToValidUTF8(clusterName, "?"),
	}
}

// findPlatform returns [Application.Platform] and [Application.Namespace].
func findPlatform(getenv func(string) string, readFile func(string) ([]byte, error)) (platform, namespace string) {
	if getenv("KUBERNETES_SERVICE_HOST") != "" {
		namespace = findNamespace(readFile)
	}

	switch name := readName(getenv); {
	case strings.HasPrefix(name, "K_SERVICE="):
		return name, namespace
	case name == "" && namespace != "":
		return "namespace=" + namespace, ""
	default:
		return name, ""
	}
}

// readName returns the name from the first row of platformVariables that applies,
// or "".
func readName(getenv func(string) string) string {
	for _, names := range platformVariables {
		// The command "railway run" gives a laptop the variables of a service, but
		// not those of a replica.
		isLaptop := names[0] == "RAILWAY_ENVIRONMENT_ID" && getenv("RAILWAY_REPLICA_ID") == ""
		if getenv(names[0]) == "" || isLaptop {
			continue
		}

		var pairs []string
		for _, name := range names {
			pairs = append(pairs, name+"="+getenv(name))
		}
		if getenv("IS_PULL_REQUEST") == "true" {
			return strings.Join(pairs, " ") + previewMark
		}
		return strings.Join(pairs, " ")
	}
	return ""
}

// searchDomain matches the first search domain of a pod, NAMESPACE.svc.DOMAIN.
var searchDomain = regexp.MustCompile(`(?m)^search\s+([a-z0-9-]+)\.svc\.`)

// findNamespace returns the namespace of a pod in Kubernetes, or "". Only a pod
// with the token of a service account has the first file.
func findNamespace(readFile func(string) ([]byte, error)) string {
	if name, err := readFile("/var/run/secrets/kubernetes.io/serviceaccount/namespace"); err == nil {
		return strings.TrimSpace(string(name))
	}

	resolver, _ := readFile("/etc/resolv.conf") // a missing file names no namespace
	if match := searchDomain.FindSubmatch(resolver); match != nil {
		return string(match[1])
	}
	return ""
}

// String describes the application for operators.
func (a Application) String() string {
	text := "on an unknown platform"
	if a.Platform != "" {
		text = fmt.Sprintf("with %.200q", a.Platform)
	}
	if a.Namespace != "" {
		text += fmt.Sprintf(" in the namespace %.64q", a.Namespace)
	}
	if a.ClusterName != "" {
		text += fmt.Sprintf(", with the cluster name %.64q", a.ClusterName)
	}
	return text
}

// IsPreview reports whether the platform says that the application is a preview.
func (a Application) IsPreview() bool { return strings.HasSuffix(a.Platform, previewMark) }

// Place returns the name under which a lease lists a data directory of the
// application. The name shows the platform, because each server of a cluster can
// be an application of its own, and only the leader writes the lease.
func (a Application) Place(dirPlace string) string { return dirPlace + a.placeSuffix() }

func (a Application) placeSuffix() string {
	if a.Platform == "" {
		return ""
	}
	return fmt.Sprintf("@%.6x", sha256.Sum256([]byte(a.Platform)))
}

// Admits reports whether an application may take the lease without an operator
// when it has ended. That is so if it has written the lease, or runs one of the
// listed servers. A lease that names no application admits all but previews, and
// one that names no namespace admits all namespaces.
func (l Lease) Admits(a Application) bool {
	owner := l.Application
	switch {
	case owner == nil:
		return !a.IsPreview()
	case owner.ClusterName != "" && owner.ClusterName != a.ClusterName:
		return false
	case owner.Platform == a.Platform:
		return owner.Namespace == "" || owner.Namespace == a.Namespace
	}

	for _, place := range l.Servers {
		dirPlace, _, _ := strings.Cut(place, "@")
		if place != "" && place == a.Place(dirPlace) {
			return true
		}
	}
	return false
}

// Identifies reports whether the lease has all parts of the name by which it could
// tell its owner from an application.
func (l Lease) Identifies(a Application) bool {
	return l.Application != nil && (l.Application.Namespace != "" || a.Namespace == "")
}

// DescribeOwner says for operators why the lease does not admit an application,
// as the rest of a sentence about the bucket.
func (l Lease) DescribeOwner(a Application) string {
	if l.Application == nil {
		return "may belong to production, and this node runs in a preview"
	}
	return fmt.Sprintf("belongs to an application that runs %v, but this node runs %v", *l.Application, a)
}

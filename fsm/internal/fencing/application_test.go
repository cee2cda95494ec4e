package fencing

import (
	"io/fs"
	"testing"
	"testing/fstest"

	"github.com/alecthomas/assert/v2"
)

func TestFindPlatform(t *testing.T) {
	type variables = map[string]string
	pod := variables{"KUBERNETES_SERVICE_HOST": "10.96.0.1"}
	token := fstest.MapFS{"var/run/secrets/kubernetes.io/serviceaccount/namespace": {Data: []byte("shop\n")}}
	resolver := fstest.MapFS{"etc/resolv.conf": {
		Data: []byte("nameserver 10.96.0.10\nsearch shop.svc.cluster.local svc.cluster.local cluster.local\n"),
	}}

	for _, tt := range []struct {
		env   variables
		files fstest.MapFS
		want  string
	}{
		{nil, token, ""},
		{variables{"FLY_APP_NAME": "shop", "FLY_MACHINE_ID": "1"}, nil, "FLY_APP_NAME=shop"},
		{variables{"K_SERVICE": "shop", "K_REVISION": "shop-2"}, nil, "K_SERVICE=shop"},
		{variables{"RENDER_SERVICE_ID": "srv-1", "IS_PULL_REQUEST": "false"}, nil, "RENDER_SERVICE_ID=srv-1"},
		{variables{"RENDER_SERVICE_ID": "srv-1", "IS_PULL_REQUEST": "true"}, nil, "RENDER_SERVICE_ID=srv-1 (preview)"},
		{variables{"RENDER_SERVICE_ID": "srv-1", "KUBERNETES_SERVICE_HOST": "10.96.0.1"}, token, "RENDER_SERVICE_ID=srv-1"},
		{variables{"RAILWAY_ENVIRONMENT_ID": "e", "RAILWAY_SERVICE_ID": "s"}, nil, ""}, // railway run
		{
			variables{"RAILWAY_ENVIRONMENT_ID": "e", "RAILWAY_SERVICE_ID": "s", "RAILWAY_REPLICA_ID": "r"},
			nil, "RAILWAY_ENVIRONMENT_ID=e RAILWAY_SERVICE_ID=s",
		},
		{variables{"K_SERVICE": "chat", "KUBERNETES_SERVICE_HOST": "10.96.0.1"}, token, "K_SERVICE=chat in shop"},
		{variables{"K_SERVICE": "chat", "KUBERNETES_SERVICE_HOST": "10.96.0.1"}, nil, "K_SERVICE=chat"},
		{pod, token, "namespace=shop"},
		{pod, resolver, "namespace=shop"},
		{pod, nil, ""},
	} {
		getenv := func(name string) string { return tt.env[name] }
		readFile := func(path string) ([]byte, error) { return fs.ReadFile(tt.files, path[1:]) }
		got, namespace := findPlatform(getenv, readFile)
		if namespace != "" {
			got += " in " + namespace
		}
		assert.Equal(t, tt.want, got, "%v", tt.env)
	}
}

// Two Knative services with one name differ in their namespaces. A version that
// does not know the namespace has the same name and places, so an upgrade and a
// rollback need no operator.
func TestLease_AdmitsNamespace(t *testing.T) {
	older := Application{Platform: "K_SERVICE=shop"}
	production := Application{Platform: older.Platform, Namespace: "production"}
	staging := Application{Platform: older.Platform, Namespace: "staging"}

	l := Lease{Application: &production, Servers: map[string]string{"n1": production.Place("place")}}
	assert.True(t, l.Admits(production))
	assert.False(t, l.Admits(staging))
	assert.True(t, l.Identifies(staging))
	assert.Contains(t, l.DescribeOwner(staging), `in the namespace "production"`)

	l.Application = &older
	assert.True(t, l.Admits(production))
	assert.False(t, l.Identifies(staging))
	assert.Equal(t, older.Place("place"), production.Place("place"))
}

func TestLease_Admits(t *testing.T) {
	shop := Application{Platform: "FLY_APP_NAME=shop", ClusterName: "chat"}
	other := Application{Platform: "FLY_APP_NAME=other", ClusterName: "chat"}
	laptop := Application{ClusterName: "chat"}
	staging := Application{Platform: shop.Platform, ClusterName: "staging"}
	preview := Application{Platform: "RENDER_SERVICE_ID=1" + previewMark, ClusterName: "chat"}

	writtenBy := func(servers ...Application) Lease {
		l := Lease{Application: &servers[0], Servers: map[string]string{}}
		for _, a := range servers {
			l.Servers[a.Platform] = a.Place("place")
		}
		return l
	}
	for name, tt := range map[string]struct {
		lease Lease
		want  []Application
	}{
		"one application":      {writtenBy(shop), []Application{shop}},
		"an unknown platform":  {writtenBy(laptop), []Application{laptop}},
		"several applications": {writtenBy(shop, other, laptop), []Application{shop, other, laptop}},
		"a preview":            {writtenBy(preview), []Application{preview}},
		"a tool":               {Lease{Application: &Application{Platform: shop.Platform}}, []Application{shop, staging}},
		"an older version":     {Lease{}, []Application{shop, other, laptop, staging}},
	} {
		var got []Application
		for _, a := range []Application{shop, other, laptop, staging, preview} {
			if tt.lease.Admits(a) {
				got = append(got, a)
			}
		}
		assert.Equal(t, tt.want, got, name)
	}
}

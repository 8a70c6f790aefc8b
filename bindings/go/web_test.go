//go:build cgo && !cluster_pure

package cluster

import (
	"net/http"
	"strings"
	"testing"
)

func TestANodeServesTheWebUI(t *testing.T) {
	t.Parallel()
	options := nodeAlone(t)
	options.Web = &WebOptions{Listen: "127.0.0.1:0"}
	node := openNode(t, newRuntime(t), options)
	serving(t, node)
	page, err := http.Get(node.WebURL() + "/ui/")
	check(t, err)
	defer page.Body.Close()
	if page.StatusCode != http.StatusOK || !strings.HasPrefix(page.Header.Get("Content-Type"), "text/html") {
		t.Fatalf("response %+v", page)
	}
}

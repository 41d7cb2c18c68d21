// StartCluster gives a test a new Steppe cluster. It needs `steppe` on the PATH.

package shop

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"
)

// Cluster has the fields of `steppe cluster up -json` that its methods need.
type Cluster struct {
	ControlURL string
	Token      string
	t          *testing.T
}

// Instance is one result of a service lookup.
type Instance struct {
	Address string
	Port    int
}

// StartCluster takes further flags of `steppe cluster up`. The cluster ends with the test.
func StartCluster(t *testing.T, flags ...string) *Cluster {
	t.Helper()
	c := &Cluster{t: t}
	dir := filepath.Join(t.TempDir(), "cluster")
	// With -end-with, the cluster also ends if `go test` times out or is killed, which skips the cleanups.
	up := []string{"cluster", "up", "-json", "-dir", dir, "-http-port", "0", "-end-with", strconv.Itoa(os.Getpid())}
	status := c.steppe(append(up, flags...)...)
	t.Cleanup(func() { c.steppe("cluster", "down", "-dir", dir) })
	t.Cleanup(c.keepLogsIfFailed)
	c.must(json.Unmarshal(status, c))
	return c
}

// Apply applies what follows `steppe cluster`, such as "crash eu". It returns the fault's ID, if that creates one.
func (c *Cluster) Apply(operation string) int {
	c.t.Helper()
	var result struct{ Fault struct{ ID int } }
	c.must(c.Control("POST", "/v1/operations?observe=false", operation, &result))
	return result.Fault.ID
}

// Run registers a job through a region, and does not wait for it to start.
func (c *Cluster) Run(region, jobFile string) {
	c.t.Helper()
	address, err := c.Address(region)
	c.must(err)
	c.steppe("job", "run", "-detach", "-address", address, jobFile)
}

// Address returns the URL of a running server of the region, for any Nomad client.
func (c *Cluster) Address(region string) (string, error) {
	var status struct {
		Regions []struct {
			Name  string
			Parts []struct{ Role, State, HTTP string }
		}
	}
	if err := c.Control("GET", "/v1/cluster?leaders=false", "", &status); err != nil {
		return "", err
	}
	for _, it := range status.Regions {
		for _, process := range it.Parts {
			if it.Name == region && process.Role == "server" && process.State == "running" {
				return process.HTTP, nil
			}
		}
	}
	return "", fmt.Errorf("no server is running in %s", region)
}

// API reads from a region's Nomad API.
func (c *Cluster) API(region, path string, result any) error {
	address, err := c.Address(region)
	if err != nil {
		return err
	}
	return c.call(30*time.Second, "GET", address+path, "", result)
}

// Control calls the control API. Restarting a region of containers can take minutes.
func (c *Cluster) Control(method, path, body string, result any) error {
	return c.call(10*time.Minute, method, c.ControlURL+path, body, result)
}

// Get reads from a service's instance. The tunnel also reaches it with -network or -docker.
func (c *Cluster) Get(instance Instance, path string) (string, error) {
	tunnel, err := net.Dial("tcp", strings.TrimPrefix(c.ControlURL, "http://"))
	if err != nil {
		return "", err
	}
	defer tunnel.Close()
	tunnel.SetDeadline(time.Now().Add(5 * time.Second))
	address := net.JoinHostPort(instance.Address, strconv.Itoa(instance.Port))
	responses := bufio.NewReader(tunnel)
	fmt.Fprintf(tunnel, "CONNECT %s HTTP/1.1\r\nHost: %[1]s\r\nX-Nomad-Token: %[2]s\r\n\r\n", address, c.Token)
	opened, err := http.ReadResponse(responses, nil)
	if err != nil {
		return "", err
	}
	if opened.StatusCode != http.StatusOK {
		return "", fmt.Errorf("CONNECT %s: %s", address, opened.Status)
	}
	fmt.Fprintf(tunnel, "GET %s HTTP/1.1\r\nHost: %s\r\n\r\n", path, address)
	body, err := read(http.ReadResponse(responses, nil))
	return string(body), err
}

func (c *Cluster) call(timeout time.Duration, method, url, body string, result any) error {
	request, err := http.NewRequest(method, url, strings.NewReader(body))
	if err != nil {
		return err
	}
	request.Header.Set("X-Nomad-Token", c.Token)
	text, err := read((&http.Client{Timeout: timeout}).Do(request))
	if err != nil {
		return err
	}
	return json.Unmarshal(text, result)
}

func read(response *http.Response, err error) ([]byte, error) {
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s", response.Status, body)
	}
	return body, err
}

func (c *Cluster) keepLogsIfFailed() {
	if !c.t.Failed() {
		return
	}
	var saved struct{ Folder string }
	c.must(c.Control("POST", "/v1/logs", "", &saved))
	// Go deletes t.TempDir() after the test.
	kept, err := os.MkdirTemp("", "steppe-")
	c.must(err)
	logs := filepath.Join(kept, "logs")
	c.must(os.Rename(saved.Folder, logs))
	c.t.Logf("The cluster's logs are in %s", logs)
}

func (c *Cluster) steppe(args ...string) []byte {
	c.t.Helper()
	var stderr bytes.Buffer
	command := exec.Command("steppe", args...)
	// Not as a flag, which every user of the machine could read.
	command.Env = append(os.Environ(), "NOMAD_TOKEN="+c.Token)
	command.Stderr = &stderr
	output, err := command.Output()
	if err != nil {
		c.t.Fatalf("steppe %s %s: %v\n%s", args[0], args[1], err, &stderr)
	}
	if stderr.Len() > 0 {
		c.t.Log(&stderr)
	}
	return output
}

func (c *Cluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

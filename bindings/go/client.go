package cluster

import "context"

// Client manages a cluster: it deploys services, runs jobs, reads their logs, and does whatever else
// the command line does. It comes from ConnectHTTP, Runtime.Connect or Node.Client.
//
//	deployment, err := client.ServiceAPI().Scale(ctx, "web", 5, cluster.ChangeOptions{IdempotencyKey: "sale"})
//	...
//	_, err = client.ServiceAPI().Wait(ctx, deployment)
//
// Calls find the leader and continue after a failover. A change takes effect at most once. Any
// goroutine may call.
//
// In records and options, a zero value selects the default. Where the default is something else, the
// field is a pointer, so that zero can be said too: StageSpec{Instances: cluster.Ptr(0)}. Later
// versions add fields and values of enums, so name the fields in literals.
type Client struct {
	connection transport
	token      *string
	project    string
	hasProject bool // WithProject has replaced the default project.
	isOwner    bool
}

// transport carries the calls of a client and its copies, through the library or over HTTP. Results
// are the JSON of cluster/client/json.hpp.
type transport interface {
	invoke(ctx context.Context, caller *Client, method string, given arguments) ([]byte, error)
	openStream(ctx context.Context, caller *Client, method string, given arguments) (valueSource, error)
	parseJob(ctx context.Context, caller *Client, text string, options JobFileOptions) (JobSpec, error)
	storeUpload(ctx context.Context, caller *Client, data []byte, options UploadOptions) (string, error)
	Close() error
}

// methodKind says when a call may be repeated.
type methodKind int

const (
	onceMethod  methodKind = iota // A change that is repeated only with a key of its caller.
	keyedMethod                   // A change that gets a random idempotency key.
	readMethod
	watchMethod // A stream that can continue at another master.
)

type methodTraits struct {
	kind methodKind
	// A watch continues with this argument set to this field of its last value.
	resumeArgument, resumeField string
}

func (m methodTraits) isChange() bool { return m.kind == onceMethod || m.kind == keyedMethod }

// WithToken returns a client on the same connections that has only the permissions of this access
// token.
func (c *Client) WithToken(token string) *Client {
	return &Client{connection: c.connection, token: &token, project: c.project, hasProject: c.hasProject}
}

// WithProject returns a client on the same connections whose plain names, specs and lists concern
// this project. Results have qualified names such as "shop~web".
func (c *Client) WithProject(project string) *Client {
	return &Client{connection: c.connection, token: c.token, project: project, hasProject: true}
}

// Close ends the calls and streams of a client that Connect or ConnectHTTP has returned. Others end
// with the node or the client that they came from.
func (c *Client) Close() error {
	if !c.isOwner {
		return nil
	}
	return c.connection.Close()
}

// ParseJob parses a job file in TOML or JSON. Over HTTP, the leader does that.
func (c *Client) ParseJob(ctx context.Context, text string, options JobFileOptions) (JobSpec, error) {
	return c.connection.parseJob(ctx, c, text, options)
}

// UploadOptions describe a file for StoreUpload.
type UploadOptions struct {
	Job        string // Required: the name of the job, service or schedule that will use it.
	Role       string // The role of that job. Empty: that of the project.
	Executable bool
}

// StoreUpload stores one file over HTTP, and returns the value for Upload.Digest, which a spec must
// use within an hour. Native clients read the uploads of a spec themselves.
func (c *Client) StoreUpload(ctx context.Context, data []byte, options UploadOptions) (string, error) {
	return c.connection.storeUpload(ctx, c, data, options)
}

func invoke[T any](ctx context.Context, c *Client, method string, given arguments) (none T, err error) {
	text, err := c.connection.invoke(ctx, c, method, given)
	if err != nil {
		return none, err
	}
	return decodeJSON[T](text)
}

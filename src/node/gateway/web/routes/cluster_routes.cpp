// The routes of the masters, the key-value store, monitoring and client libraries.
#include "api/wire/member_messages.hpp"
#include "api/wire/task_messages.hpp"
#include "node/gateway/web/calls/keys.hpp"
#include "node/gateway/web/calls/transfers.hpp"
#include "node/gateway/web/routes/route_table.hpp"

namespace cluster::gateway {
namespace {

void add_master_routes(RouteTable& table) {
  table.subject("Masters");
  table.post("backup", "back_up_masters", "Download a backup of the masters")
      .note(
          "`cluster restore` reads the file. If the backup fails, the connection closes before the "
          "response is complete.")
      .sends(wire::BeginBackup())
      .by(WebHandler::backup)
      .returns("binary");
}

void add_key_routes(RouteTable& table) {
  table.subject("Keys");
  const auto route = [&](const char* method, const char* path, const char* id,
                         const char* summary) -> RouteTable& {
    return table.add(method, path, id, summary)
        .sends(wire::AskKeys())
        .takes({"namespace", "string", "Default: the namespace without a name."});
  };
  const RouteParameter prefix{"prefix", "string", "Only keys that begin with this."};
  route("GET", "keys", "keys", "List keys with their values")

      .by(serve_keys)
      .takes(prefix)
      .takes({"after", "string", "Continues after this key, if the last response `has_more`."})
      .returns("KeyList");
  route("GET", "keys/{key}", "key", "Read a key").by(serve_keys).returns("Key");
  route("POST", "keys/{key}", "put_key", "Set the value of a key")
      .by(serve_keys)
      .body("binary")
      .guarded({.revision = true})
      .returns("KeyRevision");
  route("POST", "keys/{key}/remove", "remove_key", "Delete a key")
      .by(serve_keys)
      .guarded({.revision = true})
      .returns("KeyRevision");
  route("GET", "key-changes", "watch_keys", "Wait for changes of keys")
      .sends(wire::WatchKeys())
      .by(serve_key_changes)
      .takes(prefix)
      .takes({"after", "integer", "The `revision` of a list, or of the last response.", true})
      .takes({"wait", "integer", "Waits this many seconds for a change, up to 60."})
      .returns("KeyChanges");
}

void add_monitoring_routes(RouteTable& table) {
  const RouteParameter cursor{"cursor", "string",
                              "That of the last response, or `now`. Default: all rows come first."};
  table.subject("Monitoring");
  table.get("status", "status", "Summarize the cluster")
      .note("The counts cover what the caller may see.")
      .needs(Right::view)
      .calls();
  table.get("overview", "overview", "Read the overview of the web UI")
      .needs(Right::view)
      .by(WebHandler::overview)
      .returns("Overview");
  table.get("doctor", "diagnose", "Find problems")
      .note("The most urgent finding comes first, each with the steps that fix it.")
      .needs(Right::view)
      .calls();
  table.get("changes", "changes", "Wait for rows that change")
      .sends(wire::GetChanges())
      .by(WebHandler::changes)
      .takes(cursor)
      .takes({"wait", "integer", "Waits this many seconds for a change, up to 60."})
      .returns("Changes");
  table.get("events", "events", "Follow changes as server-sent events")
      .note(
          "Each event `changes` has the response of `GET changes` as its data, and the cursor as "
          "its id. An event `failure` ends the stream.")
      .sends(wire::GetChanges())
      .by(WebHandler::events)
      .takes(cursor)
      .returns("events");
  table.get("metrics/history", "metrics_history", "Read this master's metrics of the last hour")
      .needs_everywhere(Right::view)
      .by(WebHandler::history)
      .without_leader()
      .takes({"names", "string", "Metrics, separated by commas. Default: all."})
      .returns("MetricsHistory");
  table.get("openapi.json", "openapi", "Read the OpenAPI document")
      .by(WebHandler::openapi)
      .without_leader()
      .returns("object");
}

void add_library_routes(RouteTable& table) {
  table.subject("Client libraries");
  table.post("calls/{method}", "call_method", "Call a method of `Client`")
      .note(
          "The body has the arguments by name, also `idempotency_key` and `expected_revision`. The "
          "caller needs the permissions of that method. A stream sends one value per line.")
      .by(WebHandler::by_name)
      .takes(project_parameter)
      .takes({"timeout", "string", "Cancels the call after this time, such as 30s."})
      .body("object")
      .returns("object|[object]|[string]|string|null");
  table.post("job-specs", "parse_job", "Convert a job file to a `JobSpec`")
      .note("It changes nothing. `calls/deploy` and `calls/submit` take the result as `spec`.")
      .needs(Right::run)
      .by(parse_job_spec)
      .takes(job_file_parameter)
      .takes({"file_name", "string", "Errors and warnings begin with it."})
      .takes({"any_service_name", "boolean", "Accepts names that only `submit` takes."})
      .body("binary")
      .returns("object");
}

}  // namespace

void add_cluster_routes(RouteTable& table) {
  add_master_routes(table);
  add_key_routes(table);
  add_monitoring_routes(table);
  add_library_routes(table);
}

}  // namespace cluster::gateway

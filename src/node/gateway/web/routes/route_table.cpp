#include "node/gateway/web/routes/route_table.hpp"

namespace cluster::gateway {

RouteTable& RouteTable::add(Text method, Text path, Text id, Text summary) {
  routes_.push_back(
      {.method = method, .path = path, .id = id, .subject = subject_, .summary = summary});
  return *this;
}

RouteTable& RouteTable::takes(RouteParameter parameter) {
  routes_.back().parameters.push_back(parameter);
  return *this;
}

RouteTable& RouteTable::note(Text description) { return set(&WebRoute::description, description); }
RouteTable& RouteTable::needs(Right right) { return set(&WebRoute::right, right); }
RouteTable& RouteTable::or_everywhere(Right right) { return set(&WebRoute::other_right, right); }
RouteTable& RouteTable::needs_everywhere(Right right) {
  return needs(right).set(&WebRoute::is_cluster_wide, true);
}
RouteTable& RouteTable::sends(const wire::AdminBody& request) {
  const wire::RequestDescriptor descriptor = wire::describe_request(request);
  WebRoute& route = routes_.back();
  route.request = wire::message_name(request);
  route.is_audited = descriptor.effect.is_audited() && route.method != "GET";
  route.right = descriptor.permission.right;
  route.is_cluster_wide = descriptor.permission.scope == wire::RequestPermission::Scope::cluster;
  route.other_right = descriptor.permission.other_right;
  if (descriptor.effect.is_read_only || route.method == "GET") return *this;
  return guarded(descriptor.row.table ? key_and_revision : only_key);
}
RouteTable& RouteTable::without_leader() { return set(&WebRoute::needs_leader, false); }
RouteTable& RouteTable::guarded(RouteGuards guards) { return set(&WebRoute::guards, guards); }
RouteTable& RouteTable::body(const Shape& shape, Text required) {
  return set(&WebRoute::body, &shape).set(&WebRoute::required, required);
}
RouteTable& RouteTable::body(Text type) { return set(&WebRoute::body_type, type); }
RouteTable& RouteTable::returns(Text type) { return set(&WebRoute::response, type); }
RouteTable& RouteTable::by(WebHandler handler) { return set(&WebRoute::handler, handler); }
RouteTable& RouteTable::by(decltype(WebRoute::serve) serve) {
  return by(WebHandler::coroutine).set(&WebRoute::serve, serve);
}
RouteTable& RouteTable::lists(Text row, WebHandler handler) {
  return by(handler).returns(row).set(&WebRoute::is_list, true);
}
RouteTable& RouteTable::forwards(decltype(WebRoute::query) query) {
  return by(WebHandler::forward).set(&WebRoute::query, query);
}
RouteTable& RouteTable::changes(decltype(WebRoute::read_fields) read) {
  return set(&WebRoute::read_fields, read);
}
RouteTable& RouteTable::changes(decltype(WebRoute::read_file) read) {
  return set(&WebRoute::read_file, read)
      .body("JobFile")
      .takes(project_parameter)
      .takes(job_file_parameter);
}
RouteTable& RouteTable::calls(Text options) {
  return by(WebHandler::method)
      .set(&WebRoute::options, options)
      .takes({"timeout", "string",
              "Cancels the call after this time, such as 30s; default: 1h. For a stream, it limits "
              "the wait for each value, and has no default."});
}
RouteTable& RouteTable::spreads(Text argument, Text required) {
  return set(&WebRoute::spread, argument).set(&WebRoute::required, required);
}
RouteTable& RouteTable::fixes(Text arguments) { return set(&WebRoute::fixed, arguments); }
RouteTable& RouteTable::in_exec_session(ExecStep step) { return set(&WebRoute::exec_step, step); }

}  // namespace cluster::gateway

// Builds the rows of the route table (routes.hpp). Each call after `get`, `post` or `add` describes
// the route that this has begun:
//
//   table.get("roles", "roles", "List roles").sends(wire::GetRoles()).lists("RoleRow");
//
// A route that only calls the method of one request is in the descriptor of that request instead.
#pragma once

#include <string_view>
#include <utility>
#include <vector>

#include "node/gateway/web/routes.hpp"

namespace cluster::gateway {

// A route may take this only if its request supports `operators::Request::is_dry_run`.
inline constexpr RouteParameter dry_run_parameter{
    "check", "boolean", "A dry run: validates the request, and changes nothing."};
inline constexpr RouteParameter project_parameter{
    "project", "string", "Lists have only this project, and plain names and job files mean it."};
inline constexpr RouteParameter job_file_parameter{
    "param.", "string", "`param.NAME=VALUE` sets a parameter of the job file."};
inline constexpr RouteGuards only_key{.key = true};
inline constexpr RouteGuards key_and_revision{.key = true, .revision = true};

class RouteTable {
 public:
  using Text = std::string_view;

  void subject(Text name) { subject_ = name; }  // For the following routes.
  RouteTable& add(Text method, Text path, Text id, Text summary);
  RouteTable& get(Text path, Text id, Text summary) { return add("GET", path, id, summary); }
  RouteTable& post(Text path, Text id, Text summary) { return add("POST", path, id, summary); }

  RouteTable& note(Text description);
  // Takes the permission and the guards from the descriptor of this request.
  RouteTable& sends(const wire::AdminBody&);
  RouteTable& needs(Right);
  RouteTable& needs_everywhere(Right);
  RouteTable& or_everywhere(Right);
  RouteTable& without_leader();
  RouteTable& takes(RouteParameter);
  RouteTable& guarded(RouteGuards);
  RouteTable& body(const Shape&, Text required = {});
  RouteTable& body(Text type);
  RouteTable& returns(Text type);

  // Without one of these, a route calls the method that has its id, for the object in its path.
  RouteTable& by(WebHandler);
  RouteTable& by(decltype(WebRoute::serve));
  RouteTable& lists(Text row, WebHandler = WebHandler::list);
  RouteTable& forwards(decltype(WebRoute::query));
  RouteTable& changes(decltype(WebRoute::read_fields));
  RouteTable& changes(decltype(WebRoute::read_file));
  RouteTable& calls(Text options = {});

  RouteTable& spreads(Text argument, Text required = {});
  RouteTable& fixes(Text arguments);
  RouteTable& in_exec_session(ExecStep);

  std::vector<WebRoute> routes() && { return std::move(routes_); }

 private:
  template <class Member, class Value>
  RouteTable& set(Member WebRoute::*member, Value value) {
    routes_.back().*member = value;
    return *this;
  }

  Text subject_;
  std::vector<WebRoute> routes_;
};

void add_request_routes(RouteTable&);  // Adds the routes in the descriptors of all requests.
void add_workload_routes(RouteTable&);
void add_resource_routes(RouteTable&);
void add_access_routes(RouteTable&);
void add_cluster_routes(RouteTable&);

}  // namespace cluster::gateway

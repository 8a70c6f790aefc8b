// What the leader derives from the descriptors of requests.
#include "api/wire/admin_messages.hpp"
#include "master/operator/requests/request_kinds.hpp"
#include "tests/unit/operator/tool_world.hpp"

namespace cluster::operators::test {

TEST_CASE("each request has a handler that fits its descriptor", "[operator][descriptors]") {
  for (const wire::AdminBody& request : wire::all_requests()) {
    CAPTURE(wire::message_name(request));
    const wire::RequestDescriptor descriptor = wire::describe_request(request);
    const RequestKind kind = request_kind_of(request);

    CHECK((descriptor.format == 0 || descriptor.format > registry::format_oldest_served));
    CHECK((kind.answered_by == AnsweredBy::leader) ==
          (kind.perform != nullptr || kind.answer != nullptr));
    if (kind.answer != nullptr) CHECK(descriptor.effect.is_read_only);
    for (const wire::MethodRoute& route : descriptor.routes.all)
      CHECK(route.http.starts_with(descriptor.effect.is_read_only ? "GET " : "POST "));
    if (kind.needs != nullptr || kind.answered_by == AnsweredBy::agent) continue;
    CHECK(descriptor.permission.scope != wire::RequestPermission::Scope::object);
    CHECK(descriptor.permission.right.has_value() != descriptor.permission.action.empty());
  }
}

TEST_CASE("the leader rejects a request until the state has its format",
          "[operator][descriptors]") {
  const std::vector<std::pair<std::uint32_t, wire::AdminBody>> first_formats = {
      {12, wire::SetQuotaRequest{.role = "eng"}},
      {13, wire::NoteDownloadRequest{{.job = JobId("a")}}}};
  const std::uint32_t format = GENERATE(12U, 13U);
  for (const auto& row : first_formats) {
    CAPTURE(format, row.first, wire::message_name(row.second));
    ToolWorld world;
    if (format > 12) world.apply(RaiseFormat{.format = format});

    world.ask(row.second);
    world.apply_requests();

    REQUIRE(world.responses.size() == 1);
    const auto* failed = world.responses.front().get_if<wire::Failure>();
    CHECK((failed != nullptr && failed->error.context == wire::format_is_too_old) ==
          (format < row.first));
  }
}

}  // namespace cluster::operators::test

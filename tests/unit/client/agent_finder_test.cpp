#include "client/agents/agent_finder.hpp"

#include "tests/catch.hpp"

namespace cluster::calls {
namespace {

TEST_CASE("gone agents do not make a host name or an address ambiguous", "[client][agents]") {
  wire::AgentRows agents;
  const auto add = [&](const char* id, AgentRecord::State state) {
    agents.rows.push_back(
        {.record = {
             .id = AgentId(id), .hostname = "web", .endpoint = {"web", 5051}, .state = state}});
  };
  const auto found = [&](const char* name) {
    const auto row = find_agent(agents, name);
    return row ? row->record.id.value() : row.error().context;
  };
  const char* name = GENERATE(as<const char*>(), "web", "web:5051");

  add("first", AgentRecord::State::gone);
  CHECK(found(name) == "first");
  add("second", AgentRecord::State::registered);
  CHECK(found(name) == "second");
  add("third", AgentRecord::State::unreachable);
  CHECK_THAT(found(name), Catch::StartsWith("2 agents are on web"));
  CHECK(found("first") == "first");
  CHECK_THAT(found("secnd"), Catch::EndsWith("did you mean 'second'?"));
}

}  // namespace
}  // namespace cluster::calls

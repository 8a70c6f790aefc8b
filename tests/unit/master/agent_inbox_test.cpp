#include "master/agent_inbox.hpp"

#include <string>

#include "tests/catch.hpp"

namespace cluster::master {

TEST_CASE("only waiting registrations keep further agents out", "[master][inbox]") {
  AgentInbox inbox;
  const auto all_send = [&] {
    for (std::size_t id = 1; id <= AgentInbox::registrations_max; ++id)
      inbox.on_message(Time(), runtime::SessionId(id), 10, [] {});
  };
  for (std::size_t id = 1; id <= AgentInbox::registrations_max; ++id)
    inbox.on_open(runtime::SessionId(id), [] {});
  CHECK(inbox.admits_agents());

  all_send();
  CHECK_FALSE(inbox.admits_agents());

  while (!inbox.empty()) inbox.take()();
  CHECK(inbox.bytes() == 0);
  all_send();
  CHECK(inbox.admits_agents());
}

TEST_CASE("a registration that its agent has given up is dropped", "[master][inbox]") {
  const bool is_registered = GENERATE(false, true);
  const bool is_late = GENERATE(false, true);
  const runtime::SessionId id(1);
  AgentInbox inbox;
  std::string done;
  inbox.on_open(id, [&] { done += "open "; });
  inbox.on_message(Time(), id, 1, [&] { done += "register "; });
  while (is_registered && !inbox.empty()) inbox.take()();
  inbox.on_message(Time(), id, 1, [&] { done += "update "; });

  inbox.on_close(is_late ? Time(AgentInbox::abandoned_after) : Time(), id,
                 [&] { done += "close"; });

  while (!inbox.empty()) inbox.take()();
  CHECK(done == (is_late && !is_registered ? "open close" : "open register update close"));
}

}  // namespace cluster::master

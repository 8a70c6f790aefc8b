// A leading master's core with the requests of one operator's tool.
#pragma once

#include <optional>
#include <utility>
#include <vector>

#include "master/operator/queries/queries.hpp"
#include "master/operator/requests/requests.hpp"
#include "tests/unit/master/world.hpp"

namespace cluster::operators::test {

using master::SessionId;
using master::test::resources;
using master::test::task_spec;
using runtime::Lane;
using namespace std::chrono_literals;

class ToolWorld : public master::test::World {
 public:
  ToolWorld() { requests.emplace(state, limits); }

  // Another master leads, and then this one again. Requests are answered as the driver does it.
  void lead_again() {
    for (const master::Propose& proposal : std::exchange(proposed, {})) {
      master::Effects ignored;
      if (proposal.on_result) {
        proposal.on_result(at, Error{Errc::no_leader, "stopped", Outcome::maybe}, ignored);
      }
    }
    requests->stop(Endpoint{"127.0.0.1", 5002});
    lead();
    requests.emplace(state, limits);
  }

  void ask(wire::AdminBody body, std::stop_token cancel = {}) {
    send_request({.body = std::move(body), .who = "cluster:client:alice", .cancel = cancel});
  }
  void send_request(const Request& request) {
    master::Effects effects;
    requests->on(
        at, *core, request,
        [this](wire::AdminBody response) { responses.push_back(std::move(response)); }, effects);
    perform(effects);
    answer_queries();
  }

  void apply_requests() {
    while (!proposed.empty()) {
      apply_one();
      requests->on_applied(last_events);
      answer_queries();
    }
  }

  void answer_queries() {
    for (Query& query : requests->take_queries()) {
      query.reply(answer(query.body,
                         {.state = state.view(), .live = core->view(at), .waiting = waiting},
                         query.rights));
    }
  }

  // Returns the only response since the last call, which must be of this kind.
  template <class Response>
  Response response() {
    const auto all = std::exchange(responses, {});
    REQUIRE(all.size() == 1);
    REQUIRE(all[0].is<Response>());
    return all[0].get<Response>();
  }
  // Returns the error of the only response, or none if it is Done.
  std::optional<Error> outcome() {
    REQUIRE(responses.size() == 1);
    if (responses[0].is<wire::Failure>()) return response<wire::Failure>().error;
    response<wire::Done>();
    return std::nullopt;
  }

  RequestLimits limits;
  std::optional<Requests> requests;
  std::vector<wire::AdminBody> responses;
  std::vector<wire::TaskRow> waiting;
};

}  // namespace cluster::operators::test

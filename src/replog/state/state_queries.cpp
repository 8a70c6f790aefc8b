#include "replog/state/state_queries.hpp"

#include <chrono>
#include <cstddef>
#include <utility>
#include <vector>

#include "replog/state/compactor.hpp"

namespace cluster::replog {
namespace {

// A turn ends with the query that reaches one of these limits.
constexpr std::size_t query_turn_count = 1024;
constexpr std::size_t query_turn_bytes = 1u << 20;
constexpr Duration query_turn_time = std::chrono::milliseconds(5);

}  // namespace

void StateQueries::add(Bytes request, Promise<QueryAnswer> promise,
                       const runtime::CallTerms& terms) {
  auto registration = calls_.open(terms, [this](std::uint64_t id, Errc why) {
    finish(id, state_call_given_up(why, Outcome::not_applied));
  });
  const std::uint64_t added = registration.id();
  open_.emplace(added, Open{std::move(request), std::move(promise), std::move(registration)});
}

void StateQueries::take_turn() {
  using Answers = std::vector<std::pair<std::uint64_t, QueryAnswer>>;
  std::vector<std::pair<std::uint64_t, Bytes>> oldest;
  for (auto at = open_.begin(); at != open_.end() && oldest.size() < query_turn_count; ++at) {
    oldest.emplace_back(at->first, at->second.request);
  }
  threads_.call(
      [&host = host_, requests = std::move(oldest)](StateCalls& state) {
        const Time end = host.now() + query_turn_time;
        Answers answers;
        std::size_t bytes = 0;
        for (const auto& [id, request] : requests) {
          bytes += answers.emplace_back(id, state.answer(request.view())).second.data.size();
          if (state.is_closed() || bytes >= query_turn_bytes || host.now() >= end) break;
        }
        return answers;
      },
      [this](Answers answers) {
        for (auto& [id, answer] : answers) finish(id, std::move(answer));
      });
}

void StateQueries::fail(const Error& why) {
  while (!open_.empty()) finish(open_.begin()->first, why);
}

void StateQueries::finish(std::uint64_t id, Result<QueryAnswer> result) {
  if (auto open = open_.extract(id)) open.mapped().promise.complete(std::move(result));
}

}  // namespace cluster::replog

#include "runtime/leader_finder.hpp"

#include <algorithm>
#include <utility>

namespace cluster::runtime {

LeaderFinder::LeaderFinder(LeaderFinderOptions options, std::uint64_t seed)
    : options_(std::move(options)), random_(seed) {
  const std::size_t size = options_.candidates.size();
  if (options_.starts_anywhere && size > 0) turn_ = static_cast<std::size_t>(random_.below(size));
}

void LeaderFinder::add_candidate(const Endpoint& member) {
  auto& candidates = options_.candidates;
  const bool is_known = std::find(candidates.begin(), candidates.end(), member) != candidates.end();
  if (!is_known && candidates.size() < options_.candidates_max) candidates.push_back(member);
}

void LeaderFinder::on_served(const Endpoint& by) {
  leader_ = by;
  redirects_ = 0;
  failures_ = 0;
}

Duration LeaderFinder::on_redirect(const Endpoint& by, const std::optional<Endpoint>& leader) {
  // A member that names itself, or nobody, is waiting for the end of an election.
  const bool is_news = leader && !leader->host.empty() && *leader != by;
  if (!is_news || !options_.follows_redirects) return on_failure(by);
  add_candidate(*leader);
  leader_ = leader;
  if (++redirects_ <= options_.prompt_redirects_max) return {};
  return on_failure(by);
}

Duration LeaderFinder::on_failure(const Endpoint& at) {
  if (leader_ == at) leader_.reset();
  redirects_ = 0;
  const std::size_t rounds = failures_++ / std::max<std::size_t>(options_.candidates.size(), 1);
  Duration pause = options_.pause_min;
  for (std::size_t i = 0; i < rounds && pause < options_.pause_max; ++i) pause *= 2;
  pause = std::min(pause, options_.pause_max);
  const auto half = static_cast<std::uint64_t>(pause.count() / 2);
  return Duration(static_cast<Duration::rep>(half + random_.below(half + 1)));
}

}  // namespace cluster::runtime

#include "master/jobs/pending_listing.hpp"

namespace cluster::jobs {
namespace {

// A step ends with the job that reaches one of these.
constexpr std::size_t listed_jobs_per_step = 1'000;
constexpr std::size_t listed_rows_per_step = 1'000;
constexpr std::size_t examined_agents_per_step = 10'000;

// Returns the jobs for which one of the names is that of the job, its service or one of its tasks.
std::set<JobQueueKey> jobs_named(const JobNames& known, const std::set<std::string>& names) {
  std::set<JobQueueKey> jobs;
  for (const std::string& name : names) {
    jobs.insert(known.called(name).begin(), known.called(name).end());
    for (auto dot = name.find('.'); dot != std::string::npos; dot = name.find('.', dot + 1)) {
      const std::string id = name.substr(0, dot);
      for (const JobQueueKey& order : known.called(id)) {
        if (order.job.value() == id) jobs.insert(order);
      }
    }
  }
  return jobs;
}

}  // namespace

PendingInstances JobCore::pending(Time now, const JobId& only, std::size_t limit,
                                  const HeldBackAgents& held_back, const FeaturesOfAgents& features,
                                  const std::set<std::string>& named, bool with_others) const {
  Listing listing{.only = only,
                  .rows_max = limit,
                  .held_back = held_back,
                  .features = features,
                  .named = named,
                  .with_others = with_others};
  for (;;) {
    if (continue_listing(now, listing)) return std::move(listing.result);
  }
}

bool JobCore::continue_listing(Time now, PendingListing& listing) const {
  if (!listing.first) listing.first = jobs_named(instances_.names(), listing.named);
  const std::set<JobQueueKey>& first = *listing.first;
  const std::vector<wire::TaskRow>& rows = listing.result.rows;
  std::size_t jobs = 0;
  const auto is_step_over = [&, rows_before = rows.size(), budget_before = listing.budget] {
    return jobs >= listed_jobs_per_step || rows.size() - rows_before >= listed_rows_per_step ||
           budget_before - listing.budget >= examined_agents_per_step;
  };
  const auto list = [&](const JobQueueKey& order, bool is_named) {
    ++jobs;
    const auto book = instances_.jobs().find(order);
    if (book == instances_.jobs().end() || !book->second.active) return;
    if (listing.only && listing.only != order.job) return;
    for (std::size_t stage = 0; stage < book->second.stages.size(); ++stage) {
      // Each stage of a named job has a row, which carries its reason.
      listing.limit = is_named ? std::max(listing.rows_max, rows.size() + 1) : listing.rows_max;
      list_pending(now, {order, stage}, listing);
    }
  };
  const auto after = [](const std::set<JobQueueKey>& all, const std::optional<JobQueueKey>& last) {
    return last ? all.upper_bound(*last) : all.begin();
  };

  for (auto at = after(first, listing.last_named); at != first.end(); ++at) {
    if (is_step_over()) return false;
    list(*at, true);
    listing.last_named = *at;
  }
  if (!listing.with_others) return true;
  const std::set<JobQueueKey>& others =
      listing.only ? instances_.names().called(listing.only.value()) : instances_.unplaced();
  for (auto at = after(others, listing.last_other); at != others.end(); ++at) {
    if (is_step_over()) return false;
    if (rows.size() >= listing.rows_max && ++listing.counted > PendingInstances::counted_jobs_max)
      break;
    if (!first.contains(*at)) list(*at, false);
    listing.last_other = *at;
  }
  return true;
}

}  // namespace cluster::jobs

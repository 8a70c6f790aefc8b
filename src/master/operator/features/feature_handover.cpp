#include "master/operator/features/feature_handover.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include "master/operator/features/feature_use.hpp"

namespace cluster::operators {

namespace {

constexpr Duration successor_look_interval = std::chrono::milliseconds(100);
// Peers report their status at least once a second.
constexpr Duration successor_report_wait = std::chrono::seconds(2);
// Appends wait during a transfer, so one that fails must be short and rare.
constexpr Duration handover_time_max = std::chrono::seconds(1);
constexpr Duration handover_retry_pause = std::chrono::seconds(10);
constexpr std::uint64_t successor_lag_max = 10'000;  // In entries.

std::vector<std::string> features_among(std::vector<std::string> some,
                                        const std::vector<std::string>& others) {
  std::erase_if(some, [&](const std::string& one) { return std::ranges::count(others, one) == 0; });
  return some;
}

}  // namespace

FeatureHandover::FeatureHandover(runtime::Host& host, Log& log, master::MasterDriver& master,
                                 const ClusterState& state, PeerWatch& peers,
                                 const FeatureSet& missing)
    : host_(host),
      log_(log),
      master_(master),
      state_(state),
      peers_(peers),
      missing_(feature_names(missing)) {
  if (missing_.empty()) return;
  alarm_ = host_.make_alarm([this] { look(); });
  master_.on_leading(lifeline_.guard([this](bool) {
    leading_since_ = host_.now();
    logged_.clear();
    alarm_->set(host_.now());
  }));
}

std::vector<std::string> FeatureHandover::needed() const {
  if (missing_.empty()) return {};
  return features_among(missing_, feature_names(features_in_use(state_)));
}

bool FeatureHandover::is_expected() const {
  if (missing_.empty() || host_.now() < retry_at_) return false;
  return is_transferring_ || successor(host_.now() > leading_since_ + successor_report_wait);
}

// All members compute the same ranks, and only a strictly better one counts. So the leadership does
// not move back and forth.
NodeId FeatureHandover::successor(bool is_confirmed) const {
  const auto used = feature_names(features_in_use(state_));
  const auto rank_of = [&](const std::vector<std::string>& missing) {
    return std::pair(features_among(missing, used).size(), missing.size());
  };
  NodeId best;
  auto best_rank = rank_of(missing_);
  for (const MemberInfo& member : log_.members().members) {
    const wire::MasterStatus* status = peers_.status_of(member.id);
    if (status == nullptr || member.role != MemberRole::voter || member.priority == 0) continue;
    const bool keeps_up = status->term == log_.leadership().term && status->leader == log_.self() &&
                          status->log_end + successor_lag_max >= log_.range().end.value();
    const auto rank = rank_of(status->missing_features);
    if (rank >= best_rank || (is_confirmed && !keeps_up)) continue;
    best = member.id;
    best_rank = rank;
  }
  return best;
}

void FeatureHandover::look() {
  alarm_->set(host_.now() + successor_look_interval);
  peers_.watch(master_.members());  // A follower needs its peers' features once it is elected.
  if (!master_.is_leading() || is_transferring_) return;
  if (is_expected()) {
    if (const NodeId to = successor(true)) hand_over(to);
    return;
  }
  const auto now_needed = needed();
  if (std::exchange(logged_, now_needed) == now_needed || now_needed.empty()) return;
  host_.logger().with_part("master").error(
      "leads without features that the cluster uses; their objects are kept, but not managed",
      "libraries", feature_libraries(now_needed));
}

void FeatureHandover::hand_over(NodeId to) {
  host_.logger().with_part("master").info("passes the leadership to a member with more features",
                                          "to", to, "lacks", feature_libraries(missing_));
  is_transferring_ = true;
  log_.transfer_leadership(to, {.timeout = handover_time_max})
      .then(lifeline_.guard([this](const Result<Leadership>& done) {
        is_transferring_ = false;
        if (!done) retry_at_ = host_.now() + handover_retry_pause;
      }));
}

}  // namespace cluster::operators

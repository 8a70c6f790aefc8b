#include "master/operator/shared_keys.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "api/model/format.hpp"
#include "api/wire/access_messages.hpp"
#include "api/wire/identity_messages.hpp"
#include "master/authority/secrets_keys.hpp"

namespace cluster::operators {

SharedKeys::SharedKeys(runtime::Host& host, Log& log, const ClusterState& state,
                       const PeerWatch& peers, SecretBox* box, NodeId self, Duration ping_interval)
    : host_(host),
      log_(log),
      state_(state),
      peers_(peers),
      box_(box),
      self_(self),
      ping_interval_(ping_interval),
      alarm_(host.make_alarm([this] {
        for (const auto& then : std::exchange(waiting_, {})) then();
      })) {
  if (box_ != nullptr) box_->limit_keys([this](const std::string& key) { return is_usable(key); });
}

SharedKeys::~SharedKeys() {
  if (box_ != nullptr) box_->limit_keys(nullptr);
}

Result<void> SharedKeys::check(const wire::AdminBody& request) const {
  const auto* change = request.get_if<wire::ChangeAuthorityRequest>();
  const bool reseals =
      request.is<wire::ResealSecretRequest>() || (change != nullptr && change->reseals);
  if (box_ == nullptr || (!reseals && !request.is<wire::SetSecretRequest>())) return {};
  const std::vector<std::string> keys = box_->key_names();
  if (keys.empty()) return {};
  std::string key = keys.front();
  std::vector<std::uint64_t> lacking;
  if (reseals) {
    // Its success tells the operator that the older keys may be removed.
    lacking = masters_without(key, Silence::is_lack);
    if (lacking.empty() || secrets_keys_of(state_) == std::vector{key}) return {};
  } else {
    key = *std::find_if(keys.begin(), keys.end() - 1,
                        [this](const std::string& one) { return is_usable(one); });
    // Only for 1.1.0: delete the condition. Masters of that release do not report their keys.
    if (state_.format() >= registry::format_of_safe_defaults)
      lacking = masters_without(key, Silence::is_ignored);
    if (lacking.empty() || is_in_use(key)) return {};
  }
  return Error{Errc::failed,
               fmt::format("the key {} for secrets is not known to be on master {}; copy the "
                           "leader's secrets.key to every master, and let all of them run",
                           key, fmt::join(lacking, ", "))};
}

void SharedKeys::after_reports(std::function<void()> then) {
  if (waiting_.empty()) alarm_->set(host_.now() + 2 * ping_interval_);
  waiting_.push_back(std::move(then));
}

std::vector<std::uint64_t> SharedKeys::masters_without(const std::string& key,
                                                       Silence silence) const {
  std::vector<std::uint64_t> lacking;
  for (const MemberInfo& member : log_.members().members) {
    if (member.id == self_ || member.role == MemberRole::witness || !member.has_joined) continue;
    const wire::MasterStatus* status = peers_.status_of(member.id);
    if (status == nullptr ? silence == Silence::is_lack
                          : std::ranges::count(status->secrets_keys, key) == 0)
      lacking.push_back(member.id.value());
  }
  return lacking;
}

bool SharedKeys::is_usable(const std::string& key) const {
  return masters_without(key, Silence::is_lack).empty() || is_in_use(key);
}

bool SharedKeys::is_in_use(const std::string& key) const {
  return std::ranges::count(secrets_keys_of(state_), key) > 0;
}

}  // namespace cluster::operators

#include "cluster/allocator.hpp"

#include <cmath>
#include <cstdint>
#include <deque>
#include <functional>

#include "bindings/c/handles.hpp"

using namespace cluster;
using namespace cluster::c;

struct cluster_allocator {
  // These convert a result for C. What it points to lives until the next result of its kind.
  static int32_t keep(bool value) { return value ? 1 : 0; }
  static double keep(double value) { return value; }
  const char* keep(std::string value) {
    last_text = std::move(value);
    return last_text.c_str();
  }
  const char* keep(const Resources& value) { return keep(value.to_string()); }
  const char* keep(const Metrics& value) { return keep(to_prometheus(value)); }
  cluster_rows keep(const std::vector<Grant>& grants) {
    allocations.clear();
    cells.clear();
    for (const Grant& one : grants) {
      allocations.push_back(
          {cell(one.framework.value()), cell(one.agent.value()), cell(one.resources.to_string())});
    }
    return {allocations.data(), allocations.size(), sizeof(cluster_allocation)};
  }
  cluster_rows keep(const std::vector<RoleUse>& uses) {
    roles.clear();
    cells.clear();
    for (const RoleUse& one : uses)
      roles.push_back({cell(one.role), cell(one.used.to_string()), one.share});
    return {roles.data(), roles.size(), sizeof(cluster_role_use)};
  }
  const char* cell(std::string value) { return cells.emplace_back(std::move(value)).c_str(); }

  Allocator core;
  std::string last_text{};
  std::deque<std::string> cells{};
  std::vector<cluster_allocation> allocations{};
  std::vector<cluster_role_use> roles{};
};

namespace {

// Converts the arguments of one call, and performs it only if all of them are valid.
class AllocatorCall {
 public:
  explicit AllocatorCall(cluster_allocator* handle) : handle_(handle) {}

  void fail(std::string why) { error_ = Error{Errc::invalid_argument, std::move(why)}; }

  std::string name(const char* given, const char* what) {
    std::string value = text(given);
    if (value.empty()) fail(std::string(what) + " is empty; it needs a name");
    return value;
  }
  AgentId agent(const char* given) { return AgentId(name(given, "agent")); }
  FrameworkId framework(const char* given) { return FrameworkId(name(given, "framework")); }
  Resources resources(const char* given, const char* what) {
    return checked(taken_resources(given, what));
  }

  Time time(int64_t milliseconds) {
    constexpr int64_t limit = INT64_MAX / 1000;
    if (milliseconds < 0) fail("a time is below 0");
    return Time(std::chrono::milliseconds(std::clamp<int64_t>(milliseconds, 0, limit)));
  }

  std::map<std::string, Scalar> amounts(const cluster_amount* given, size_t count) {
    std::map<std::string, Scalar> values;
    if (given == nullptr && count > 0) fail("a list of amounts is NULL, but its count is not 0");
    for (size_t i = 0; given != nullptr && i < count; ++i) {
      const std::string resource = name(given[i].name, "a resource");
      if (given[i].value >= 0 && given[i].value <= Scalar::max().to_double()) {
        values[resource] = Scalar::from_double(given[i].value);
      } else {
        fail("the amount of " + resource + " must be between 0 and " + Scalar::max().to_string());
      }
    }
    return values;
  }

  Claim claim(const cluster_claim* given) {
    const auto known = checked(taken(given, cluster_claim CLUSTER_CLAIM_INIT, "cluster_claim"));
    if (error_) return {};
    return {framework(known.framework), agent(known.agent), resources(known.resources, "resources"),
            Account{text(known.role), known.is_evictable != 0}};
  }

  template <class Method, class... Arguments>
  int32_t call(Method method, const Arguments&... arguments) {
    if (handle_ == nullptr) return refuse(Errc::invalid_argument, "a handle is NULL");
    if (error_) return refuse(*error_);
    std::invoke(method, handle_->core, arguments...);
    return CLUSTER_OK;
  }
  template <class Out, class Make>
  int32_t read(Out* out, Make make) {
    if (out == nullptr) return refuse(Errc::invalid_argument, "`out` is NULL");
    return call([&](Allocator& core) { *out = make(core); });
  }
  template <class Out, class Method, class... Arguments>
  int32_t query(Out* out, Method method, const Arguments&... arguments) {
    return read(out, [&](Allocator& core) { return handle_->keep((core.*method)(arguments...)); });
  }

 private:
  template <class T>
  T checked(Result<T> result) {
    if (result) return *std::move(result);
    error_ = std::move(result).error();
    return {};
  }

  cluster_allocator* handle_;
  std::optional<Error> error_;
};

}  // namespace

int32_t cluster_allocator_open(const cluster_allocator_options* given, cluster_allocator** out) {
  if (out == nullptr) return refuse(Errc::invalid_argument, "`out` is NULL");
  const auto options = taken(given, cluster_allocator_options CLUSTER_ALLOCATOR_OPTIONS_INIT,
                             "cluster_allocator_options");
  if (!options) return refuse(options.error());
  const auto offer_min = taken_resources(options->offer_min, "offer_min");
  if (!offer_min) return refuse(offer_min.error());
  *out = new cluster_allocator{.core = Allocator(AllocatorOptions{.offer_min = *offer_min})};
  return CLUSTER_OK;
}

void cluster_allocator_close(cluster_allocator* allocator) { delete allocator; }

int32_t cluster_allocator_set_weight(cluster_allocator* allocator, const char* role,
                                     double weight) {
  AllocatorCall in(allocator);
  if (!std::isfinite(weight) || weight <= 0) in.fail("a weight must be a number above 0");
  return in.call(&Allocator::set_weight, in.name(role, "role"), weight);
}

int32_t cluster_allocator_set_quota(cluster_allocator* allocator, const char* role,
                                    const cluster_amount* guarantee, size_t guarantee_count,
                                    const cluster_amount* limit, size_t limit_count) {
  AllocatorCall in(allocator);
  const RoleQuota quota{in.amounts(guarantee, guarantee_count), in.amounts(limit, limit_count)};
  return in.call(&Allocator::set_quota, in.name(role, "role"), quota);
}

int32_t cluster_allocator_add_agent(cluster_allocator* allocator, const char* agent,
                                    const char* total) {
  AllocatorCall in(allocator);
  return in.call(&Allocator::add_agent, in.agent(agent), in.resources(total, "total"),
                 std::vector<Allocator::Usage>());
}

int32_t cluster_allocator_remove_agent(cluster_allocator* allocator, const char* agent) {
  AllocatorCall in(allocator);
  return in.call(&Allocator::remove_agent, in.agent(agent));
}

int32_t cluster_allocator_set_agent_active(cluster_allocator* allocator, const char* agent,
                                           int32_t active) {
  AllocatorCall in(allocator);
  return in.call(&Allocator::set_agent_active, in.agent(agent), active != 0);
}

int32_t cluster_allocator_set_kept(cluster_allocator* allocator, const char* agent,
                                   int32_t is_kept) {
  AllocatorCall in(allocator);
  return in.call(&Allocator::set_kept, in.agent(agent), is_kept != 0);
}

int32_t cluster_allocator_set_offered_to(cluster_allocator* allocator, const char* agent,
                                         const char* role) {
  AllocatorCall in(allocator);
  return in.call(&Allocator::set_offered_to, in.agent(agent),
                 role == nullptr ? std::nullopt : std::optional<std::string>(role));
}

int32_t cluster_allocator_add_framework(cluster_allocator* allocator, const char* framework,
                                        const char* role) {
  AllocatorCall in(allocator);
  return in.call(&Allocator::add_framework, in.framework(framework), in.name(role, "role"));
}

int32_t cluster_allocator_remove_framework(cluster_allocator* allocator, const char* framework) {
  AllocatorCall in(allocator);
  return in.call(&Allocator::remove_framework, in.framework(framework));
}

int32_t cluster_allocator_set_framework_active(cluster_allocator* allocator, const char* framework,
                                               int32_t active) {
  AllocatorCall in(allocator);
  return in.call(&Allocator::set_framework_active, in.framework(framework), active != 0);
}

int32_t cluster_allocator_suppress(cluster_allocator* allocator, const char* framework) {
  AllocatorCall in(allocator);
  return in.call(&Allocator::suppress, in.framework(framework));
}

int32_t cluster_allocator_revive(cluster_allocator* allocator, const char* framework) {
  AllocatorCall in(allocator);
  return in.call(&Allocator::revive, in.framework(framework));
}

int32_t cluster_allocator_set_offer_size(cluster_allocator* allocator, const char* framework,
                                         const char* least, const char* most) {
  AllocatorCall in(allocator);
  return in.call(&Allocator::set_offer_size, in.framework(framework),
                 OfferSize{in.resources(least, "least"), in.resources(most, "most")});
}

int32_t cluster_allocator_allocate(cluster_allocator* allocator, int64_t now_ms,
                                   cluster_rows* out) {
  AllocatorCall in(allocator);
  const Time now = in.time(now_ms);
  return in.read(out, [&](Allocator& core) { return allocator->keep(core.allocate(now)); });
}

int32_t cluster_allocator_deadline(cluster_allocator* allocator, int64_t* out) {
  AllocatorCall in(allocator);
  return in.read(out, [](const Allocator& core) -> int64_t {
    if (core.deadline() == time_never) return INT64_MAX;
    return std::chrono::ceil<std::chrono::milliseconds>(core.deadline().time_since_epoch()).count();
  });
}

int32_t cluster_allocator_claim(cluster_allocator* allocator, const cluster_claim* given,
                                int32_t is_dry_run, int32_t* is_of_agent) {
  AllocatorCall in(allocator);
  const Claim claim = in.claim(given);
  std::optional<ClaimRefusal> refusal;
  const int32_t code = in.read(&refusal, [&](Allocator& core) {
    return is_dry_run != 0 ? core.refusal_of(claim) : core.claim(claim);
  });
  if (!refusal) return code;
  if (is_of_agent != nullptr) *is_of_agent = refusal->is_of_agent ? 1 : 0;
  return refuse(Errc::insufficient, refusal->why);
}

int32_t cluster_allocator_charge(cluster_allocator* allocator, const cluster_claim* given) {
  AllocatorCall in(allocator);
  const Claim held = in.claim(given);
  return in.call(&Allocator::charge, held.framework, held.agent, held.resources, held.account);
}

int32_t cluster_allocator_recover(cluster_allocator* allocator, const cluster_claim* given,
                                  int64_t refuse_until_ms) {
  AllocatorCall in(allocator);
  const Claim held = in.claim(given);
  const Time until = refuse_until_ms == 0 ? Time::min() : in.time(refuse_until_ms);
  return in.call(&Allocator::recover, held.framework, held.agent, held.resources, until,
                 held.account);
}

int32_t cluster_allocator_take_changed_rooms(cluster_allocator* allocator, cluster_rows* out) {
  AllocatorCall in(allocator);
  return in.read(out, [&](Allocator& core) {
    std::vector<Grant> rooms;
    for (const auto& room : core.take_changed_rooms()) rooms.push_back({{}, room.agent, room.free});
    return allocator->keep(rooms);
  });
}

int32_t cluster_allocator_is_guaranteed(cluster_allocator* allocator, const char* role,
                                        const char* more, const char* against, int32_t* out) {
  AllocatorCall in(allocator);
  return in.query(out, &Allocator::is_guaranteed, in.name(role, "role"), in.resources(more, "more"),
                  text(against));
}

int32_t cluster_allocator_can_spare(cluster_allocator* allocator, const char* role,
                                    const char* less, const char* to, int32_t* out) {
  AllocatorCall in(allocator);
  return in.query(out, &Allocator::can_spare, in.name(role, "role"), in.resources(less, "less"),
                  text(to));
}

int32_t cluster_allocator_goes_before(cluster_allocator* allocator, const char* role,
                                      const char* other, int32_t* out) {
  AllocatorCall in(allocator);
  return in.query(out, &Allocator::goes_before, in.name(role, "role"), in.name(other, "other"));
}

int32_t cluster_allocator_explain(cluster_allocator* allocator, const char* framework,
                                  const char** out) {
  AllocatorCall in(allocator);
  return in.query(out, &Allocator::explain, in.framework(framework));
}

int32_t cluster_allocator_available(cluster_allocator* allocator, const char* agent,
                                    const char** out) {
  AllocatorCall in(allocator);
  return in.query(out, &Allocator::available, in.agent(agent));
}

int32_t cluster_allocator_allocated(cluster_allocator* allocator, const char* framework,
                                    const char** out) {
  AllocatorCall in(allocator);
  return in.query(out, &Allocator::allocated, in.framework(framework));
}

int32_t cluster_allocator_dominant_share(cluster_allocator* allocator, const char* framework,
                                         double* out) {
  AllocatorCall in(allocator);
  return in.query(out, &Allocator::dominant_share, in.framework(framework));
}

int32_t cluster_allocator_role_uses(cluster_allocator* allocator, cluster_rows* out) {
  AllocatorCall in(allocator);
  return in.query(out, &Allocator::role_uses);
}

int32_t cluster_allocator_metrics(cluster_allocator* allocator, const char** out) {
  AllocatorCall in(allocator);
  return in.query(out, &Allocator::metrics);
}

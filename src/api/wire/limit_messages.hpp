// Messages of the admin lane (admin_body.hpp) about the cluster's limits and the shares of teams.
#pragma once

#include <string>

#include "api/wire/admin_body.hpp"
#include "cluster/client/limits.hpp"
#include "cluster/fields.hpp"

namespace cluster::wire {

// The response is LimitList.
struct GetLimits {
  std::string team{};
  CLUSTER_FIELDS(team)
  friend bool operator==(const GetLimits&, const GetLimits&) = default;
};

struct SetShares {
  ShareChange change{};
  CLUSTER_FIELDS(change)
  friend bool operator==(const SetShares&, const SetShares&) = default;
};

inline RequestDescriptor descriptor_of(const GetLimits&) {
  static constexpr MethodRoute routes[] = {{.http = "GET limits",
                                            .call = "limits",
                                            .summary = "List the limits and the shares of teams",
                                            .options = "team"}};
  return {.effect = only_reads(),
          .is_json = true,
          .permission = for_some(Right::view, "list limits"),
          .routes = {"Projects", routes}};
}

inline RequestDescriptor descriptor_of(const SetShares&) {
  static constexpr MethodRoute routes[] = {{.http = "POST limits",
                                            .call = "set_shares",
                                            .summary = "Change the shares of one team or of all",
                                            .options = "team shares reset",
                                            .spread = "change"}};
  return {.effect = changes_despite_migration(),
          .is_json = true,
          .permission = for_cluster(Right::permissions, "set shares"),
          .routes = {"Projects", routes}};
}

// These messages, and the union members of `AdminMessage` that encode them.
using LimitRequests = NamedTypes<Named<"getLimits", GetLimits>, Named<"setShares", SetShares>>;
using LimitAnswers = NamedTypes<JsonAnswer<"limitList", LimitList>>;
template <In<LimitRequests, LimitAnswers> T>
inline constexpr bool is_admin_body<T> = true;

}  // namespace cluster::wire

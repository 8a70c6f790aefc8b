// Says which frameworks hold the offers for which tasks of jobs wait. Pure.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "master/operator/queries/queries.hpp"
#include "master/state/access_control.hpp"

namespace cluster::operators {

class OfferHolders {
 public:
  // Both must outlive this object. The view must have the offers.
  OfferHolders(const View& view, const registry::CallerRights& rights)
      : view_(view), rights_(rights) {}

  // Returns the reason why a task of `View::waiting` waits. If it waits for resources or a quota
  // that offers hold back, the reason names the frameworks that have these offers, unless the
  // caller may not see them.
  std::string why(const wire::TaskRow& waiting) const;
  // Returns the row with this reason.
  wire::TaskRow explained(const wire::TaskRow& waiting) const;

 private:
  // An agent with offers of frameworks.
  struct Agent {
    Resources free{};  // No task holds them.
    Resources left{};  // Nobody was offered them.
    std::vector<FrameworkId> holders{};
  };
  const std::vector<Agent>& agents() const;
  std::set<FrameworkId> holders_of(const Resources& need, const NetworkSettings&,
                                   bool is_gang) const;
  std::set<FrameworkId> holders_of_quota(const std::string& role, const Resources& need) const;
  std::string text_of(const std::set<FrameworkId>& holders) const;

  const View& view_;
  const registry::CallerRights& rights_;
  // These are filled when they are needed.
  mutable std::optional<std::vector<Agent>> agents_;
  mutable std::map<std::string, std::string> holders_;  // By what a task needs.
};

}  // namespace cluster::operators

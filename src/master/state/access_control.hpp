// Decides what callers may do, from the grants and tokens in the cluster's state.
//
// Every master can ask it, on the thread that owns the state. A check takes less than a
// microsecond.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "api/model/access.hpp"
#include "base/bytes/secret_box.hpp"
#include "base/reasons/statement.hpp"
#include "cluster/result.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::registry {

struct AccessNeed;

// Before format 13, a cluster without grants belonged to all holders of a client certificate or a
// token. One that was upgraded keeps these owners, and this document, until it gets a grant.
inline constexpr const char* earlier_owners_document = "settings/earlier-owners";

// Decides what one caller may do, with a copy of the grants that concern it. For any thread.
class CallerRights {
 public:
  CallerRights() = default;  // Nothing.
  static CallerRights everything();

  bool allows(Right, const AccessObject&) const;
  // True if there is a role, job or user for which the caller has this right.
  bool allows_some(Right) const;
  // False if the caller has this right for no job of this role in this project.
  bool may_allow_jobs(Right, std::string_view project, std::string_view role) const;
  // Returns the named project to which all rights are limited, or an empty text.
  std::string only_project() const;
  // True if the caller may see the role's quota and usage, as the members of its projects may.
  bool sees_role(const std::string& role) const;
  const Caller& caller() const { return caller_; }
  // Returns the rights without those for objects outside this project. Empty: all of them.
  CallerRights within(std::string project) const;
  // True if both come from the same grants, with the same scopes.
  bool has_same_grants(const CallerRights&) const;

 private:
  friend class AccessControl;
  struct Part {
    Rights rights;
    GrantRecord grant;
  };
  Caller caller_;
  std::string project_;
  bool has_everything_ = false;
  std::vector<Part> parts_;
};

class AccessControl {
 public:
  explicit AccessControl(const ClusterState& state) : state_(state) {}

  bool has_grants() const { return !state_.grants().empty(); }
  // True if the caller, or the submitter of a calling task, is an administrator without a stored
  // grant. These owners are stored with the first grant, and are ordinary users from then on.
  bool is_owner(const Caller&) const;
  // True if the caller may do everything without a credential, because the cluster is insecure.
  bool is_open_to(const Caller& caller) const {
    return !has_grants() && caller.name.empty() && !caller.is_trusted;
  }

  // Returns the caller as its token describes it; without a token, the caller as it is. Fails with
  // `permission` if the token is not valid. The tokens of tasks need `keys`.
  Result<Caller> identify(Caller caller, WallTime now, SecretBox* keys = nullptr) const;

  // Returns why the caller may not do this, and who can change that; "" if it may. The caller must
  // have been identified, also for the functions below.
  reasons::Statement denial(const Caller&, Right, const AccessObject&) const;
  // Returns the denial of the first need that is not met.
  reasons::Statement denial(const Caller&, const std::vector<AccessNeed>&) const;
  // Words a denial that names no object, because the request has none or the caller may not see it.
  reasons::Statement denial_without_object(const Caller&, Right) const;
  // These return only the sentence.
  std::string refusal(const Caller&, Right, const AccessObject&) const;
  std::string refusal_without_object(const Caller&, Right) const;
  bool allows(const Caller&, Right, const AccessObject&) const;

  CallerRights rights_of(const Caller&) const;
  // True if the grant gives rights to this caller.
  static bool concerns(const GrantRecord&, const Caller&);
  static bool gives(const GrantRecord&, Right, const AccessObject&);

 private:
  reasons::Statement denial_of_need(const Caller&, const AccessNeed&) const;
  // Returns true as soon as `f` does for a grant that concerns the caller.
  template <class F>
  bool any_grant(const Caller&, F f) const;

  const ClusterState& state_;
};

// A token is "cluster_ID_SECRET". Returns nothing if the text has another form.
struct TokenParts {
  std::string_view id;
  std::string_view secret;
};
std::optional<TokenParts> parse_token(std::string_view token);
std::string make_token(std::string_view id, std::string_view secret);

}  // namespace cluster::registry

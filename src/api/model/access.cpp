#include "api/model/access.hpp"

#include <algorithm>
#include <utility>

namespace cluster {
namespace {

constexpr std::array<std::string_view, right_count> right_names = {
    "view", "output",  "run",    "run-as",  "kill",        "exec", "framework",
    "keys", "secrets", "agents", "members", "permissions", "host", "ingress"};

constexpr std::size_t text_size_max = 200;
constexpr std::size_t list_size_max = 100;

constexpr Rights rights_of(std::initializer_list<Right> list) {
  Rights rights;
  for (Right right : list) rights.add(right);
  return rights;
}

constexpr Rights viewer = rights_of({Right::view});
constexpr Rights developer =
    rights_of({Right::view, Right::output, Right::run, Right::kill, Right::exec, Right::framework,
               Right::keys, Right::secrets});
// An operator has every right but `permissions`.
constexpr Rights everything = [] {
  Rights rights;
  for (std::size_t i = 0; i < right_count; ++i) rights.add(static_cast<Right>(i));
  return rights;
}();
constexpr Rights operator_rights = [] {
  Rights rights;
  for (std::size_t i = 0; i < right_count; ++i) {
    if (static_cast<Right>(i) != Right::permissions) rights.add(static_cast<Right>(i));
  }
  return rights;
}();

bool is_text(const std::string& text, std::size_t size_min) {
  return text.size() >= size_min && text.size() <= text_size_max &&
         std::ranges::none_of(text, [](unsigned char c) { return c <= ' ' || c == 0x7f; });
}

std::string problem_of_text(std::string_view what, const std::string& text, std::size_t size_min) {
  if (is_text(text, size_min)) return "";
  return std::string(what) + " must have " + std::to_string(size_min) + " to " +
         std::to_string(text_size_max) + " characters without spaces";
}

}  // namespace

std::string_view to_string(Right right) { return right_names.at(static_cast<std::size_t>(right)); }

Rights rights_named(std::string_view name) {
  if (name == "viewer") return viewer;
  if (name == "developer") return developer;
  if (name == "operator") return operator_rights;
  if (name == "admin") return everything;
  const auto* at = std::ranges::find(right_names, name);
  Rights rights;
  if (at != right_names.end()) rights.add(static_cast<Right>(at - right_names.begin()));
  return rights;
}

std::string grant_id(const GrantRecord& grant) {
  std::string id = grant.principal;
  if (!grant.role.empty()) id += " role=" + grant.role;
  if (!grant.job.empty()) id += " job=" + grant.job;
  return id;
}

bool is_for_permissions(const GrantRecord& grant) {
  return grant.role.empty() && grant.job.empty() &&
         std::ranges::any_of(grant.rights, [](const std::string& name) {
           return rights_named(name).has(Right::permissions);
         });
}

bool has_right_of_format_11(const std::vector<std::string>& rights) {
  return std::find_first_of(rights.begin(), rights.end(),
                            right_names.begin() + static_cast<std::size_t>(Right::host),
                            right_names.end()) != rights.end();
}

std::string problem_of(const GrantRecord& grant) {
  std::string problem = problem_of_text("the principal", grant.principal, 1);
  if (problem.empty()) problem = problem_of_text("the role", grant.role, 0);
  if (problem.empty()) problem = problem_of_text("the job", grant.job, 0);
  if (!problem.empty()) return problem;
  if (grant.rights.empty()) return "a grant needs at least one right";
  if (grant.rights.size() > list_size_max || grant.users.size() > list_size_max) {
    return "a grant has at most " + std::to_string(list_size_max) + " rights and users";
  }
  for (const std::string& name : grant.rights) {
    if (!rights_named(name).empty()) continue;
    std::string known = "viewer, developer, operator, admin";
    for (std::string_view right : right_names) known += ", " + std::string(right);
    return "there is no right \"" + name + "\"; choose from " + known;
  }
  for (const std::string& user : grant.users) {
    if (problem = problem_of_text("a user", user, 1); !problem.empty()) return problem;
  }
  return "";
}

std::string problem_of(const TokenRecord& token) {
  std::string problem = problem_of_text("the token's id", token.id, 1);
  if (problem.empty()) problem = problem_of_text("the principal", token.principal, 1);
  for (const std::string& group : token.groups) {
    if (problem.empty()) problem = problem_of_text("a group", group, 1);
  }
  if (!problem.empty()) return problem;
  if (token.groups.size() > list_size_max) return "a token has too many groups";
  if (token.description.size() > text_size_max) return "the description is too long";
  if (token.principal == "*" || token.principal.find(':') != std::string::npos) {
    return "a token needs the name of one principal, which has no colon";
  }
  return "";
}

}  // namespace cluster

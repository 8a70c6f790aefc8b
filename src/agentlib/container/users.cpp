#include "agentlib/container/users.hpp"

#include <algorithm>
#include <optional>

#include "base/text/parse.hpp"

namespace cluster::agentlib {

namespace {

// Higher numbers have a meaning of their own in some system calls. Docker has the same limit.
constexpr std::uint32_t id_max = INT32_MAX;

// The first `count` fields of a line "name:x:id:...". Missing ones are empty.
std::vector<std::string_view> account_fields(std::string_view line, std::size_t count) {
  std::vector<std::string_view> fields = split(line, ":");
  fields.resize(count);
  return fields;
}

std::optional<std::uint32_t> id_of_group(std::string_view name, const Accounts& accounts) {
  if (const auto id = to_number<std::uint32_t>(name)) return id;
  for (const std::string_view line : split(accounts.groups, "\n")) {
    const auto fields = account_fields(line, 3);
    if (const auto id = to_number<std::uint32_t>(fields[2]); id && fields[0] == name) return id;
  }
  return std::nullopt;
}

std::vector<std::uint32_t> groups_with(std::string_view user, const Accounts& accounts) {
  std::vector<std::uint32_t> all;
  for (const std::string_view line : split(accounts.groups, "\n")) {
    const auto fields = account_fields(line, 4);
    const auto id = to_number<std::uint32_t>(fields[2]);
    for (const std::string_view member : split(fields[3], ",", EmptyFields::drop)) {
      if (id && member == user) all.push_back(*id);
    }
  }
  return all;
}

}  // namespace

Result<std::uint32_t> find_group(std::string_view text, const Accounts& accounts) {
  const auto id = id_of_group(text, accounts);
  if (id && *id <= id_max) return *id;
  return Error{Errc::not_found, "there is no group '" + std::string(text) +
                                    (id ? "': the highest number is " + std::to_string(id_max)
                                        : "' in its /etc/group")};
}

Result<TaskUser> find_user(std::string_view text, const Accounts& accounts) {
  if (text.empty()) return Error{Errc::not_found, "there is no user without a name"};
  const std::size_t colon = std::min(text.find(':'), text.size());
  const std::string_view name = colon == 0 ? "0" : text.substr(0, colon);
  const std::string_view group = text.substr(std::min(colon + 1, text.size()));
  const auto number = to_number<std::uint32_t>(name);
  TaskUser user;
  if (number) user.user = *number;
  bool has_account = false;
  for (const std::string_view line : split(accounts.users, "\n")) {
    const auto fields = account_fields(line, 6);
    const auto id = to_number<std::uint32_t>(fields[2]);
    const auto own_group = to_number<std::uint32_t>(fields[3]);
    if (!id || !own_group || (number ? id != number : fields[0] != name)) continue;
    has_account = true;
    user = {.user = *id,
            .group = *own_group,
            .more_groups = groups_with(fields[0], accounts),
            .home = std::string(fields[5].empty() ? "/" : fields[5])};
    break;
  }
  if (!has_account && !number) {
    return Error{Errc::not_found,
                 "there is no user '" + std::string(name) + "' in its /etc/passwd"};
  }
  if (!group.empty()) {
    const auto id = find_group(group, accounts);
    if (!id) return id.error();
    user.group = *id;
    user.more_groups.clear();
  }
  if (user.user > id_max || user.group > id_max) {
    return Error{Errc::not_found, "'" + std::string(text) + "' is no user: the highest number is " +
                                      std::to_string(id_max)};
  }
  return user;
}

}  // namespace cluster::agentlib

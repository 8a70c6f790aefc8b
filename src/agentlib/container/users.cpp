#include "agentlib/container/users.hpp"

#include <algorithm>
#include <array>
#include <optional>

#include "base/files/record_fields.hpp"

namespace cluster::agentlib {

namespace {

// Higher numbers have a meaning of their own in some system calls. Docker has the same limit.
constexpr std::uint32_t id_max = INT32_MAX;

// The first `count` fields of a line "name:x:id:...". Missing ones are empty.
template <std::size_t count>
std::array<std::string_view, count> fields_of(std::string_view line) {
  std::array<std::string_view, count> fields;
  for (std::string_view& field : fields) {
    const std::size_t end = std::min(line.find(':'), line.size());
    field = line.substr(0, end);
    line.remove_prefix(std::min(end + 1, line.size()));
  }
  return fields;
}

template <class F>
void for_each_line(std::string_view text, F f) {
  while (!text.empty()) {
    const std::size_t end = std::min(text.find('\n'), text.size());
    f(text.substr(0, end));
    text.remove_prefix(std::min(end + 1, text.size()));
  }
}

std::optional<std::uint32_t> id_of_group(std::string_view name, const Accounts& accounts) {
  std::uint32_t id = 0;
  if (parse_number(name, id)) return id;
  std::optional<std::uint32_t> found;
  for_each_line(accounts.groups, [&](std::string_view line) {
    const auto fields = fields_of<3>(line);
    if (!found && fields[0] == name && parse_number(fields[2], id)) found = id;
  });
  return found;
}

std::vector<std::uint32_t> groups_with(std::string_view user, const Accounts& accounts) {
  std::vector<std::uint32_t> all;
  for_each_line(accounts.groups, [&](std::string_view line) {
    const auto fields = fields_of<4>(line);
    std::uint32_t id = 0;
    if (!parse_number(fields[2], id)) return;
    std::string_view members = fields[3];
    while (!members.empty()) {
      const std::size_t end = std::min(members.find(','), members.size());
      if (members.substr(0, end) == user) all.push_back(id);
      members.remove_prefix(std::min(end + 1, members.size()));
    }
  });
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
  TaskUser user;
  const bool is_number = parse_number(name, user.user);
  bool has_account = false;
  for_each_line(accounts.users, [&](std::string_view line) {
    const auto fields = fields_of<6>(line);
    std::uint32_t id = 0;
    std::uint32_t own_group = 0;
    if (!parse_number(fields[2], id) || !parse_number(fields[3], own_group)) return;
    if (has_account || (is_number ? id != user.user : fields[0] != name)) return;
    has_account = true;
    user = {.user = id,
            .group = own_group,
            .more_groups = groups_with(fields[0], accounts),
            .home = std::string(fields[5].empty() ? "/" : fields[5])};
  });
  if (!has_account && !is_number) {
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

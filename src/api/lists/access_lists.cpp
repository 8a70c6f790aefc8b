#include "api/lists/access_lists.hpp"

#include <algorithm>
#include <utility>

#include "api/lists/cells.hpp"
#include "api/lists/lists.hpp"
#include "api/model/group_names.hpp"
#include "cluster/client/listings.hpp"
#include "cluster/text.hpp"

namespace cluster {

Listing list_of(const std::vector<SecretInfo>& secrets, WallTime now) {
  Listing list({{"name", "SECRET"},
                {"bytes", "BYTES"},
                {"set", "AGE"},
                {"set_by", "SET BY"},
                {"key", "KEY"}});
  for (const SecretInfo& row : secrets) {
    list.add({row.name, operators::number_cell(row.size), operators::time_cell(row.set_at, now),
              row.set_by, row.key});
  }
  return list;
}

Listing list_of(const std::vector<AuditEntry>& audit) {
  const bool has_refusals =
      std::ranges::any_of(audit, [](const AuditEntry& row) { return !row.refused.empty(); });
  Listing list({{"at", "WHEN"},
                {"position", ""},
                {"who", "WHO"},
                {"from", "FROM"},
                {"what", "WHAT"},
                {"refused", has_refusals ? "REFUSED" : ""}});
  for (const AuditEntry& row : audit) {
    list.add({utc_text(row.at), operators::number_cell(row.position), row.who, row.from, row.what,
              row.refused.empty() ? Cell::none("") : Cell(row.refused)});
  }
  return list;
}

Listing list_of(const std::vector<GrantRecord>& grants, WallTime now) {
  Listing list({{"principal", "WHO"},
                {"rights", "RIGHTS"},
                {"role", "ROLE"},
                {"job", "JOB"},
                {"users", "USERS"},
                {"set", "AGE"},
                {"set_by", "SET BY"},
                {"id", ""}});
  for (const GrantRecord& grant : grants) {
    list.add({operators::shown_name(grant.principal), operators::joined(grant.rights), grant.role,
              grant.job, operators::joined(grant.users), operators::time_cell(grant.set_at, now),
              grant.set_by, grant.id});
  }
  return list;
}

Listing list_of(const std::vector<TokenInfo>& tokens, WallTime now) {
  Listing list({{"id", "TOKEN"},
                {"principal", "WHO"},
                {"groups", "GROUPS"},
                {"expires", "EXPIRES"},
                {"made", "AGE"},
                {"made_by", "MADE BY"},
                {"description", "DESCRIPTION"}});
  for (const TokenInfo& token : tokens) {
    const std::string expires = utc_text(token.expires_at);
    list.add({token.id, token.principal, operators::joined(token.groups),
              Cell(expires, token.expires_at <= now ? "expired" : expires),
              operators::time_cell(token.created_at, now), token.created_by, token.description});
  }
  return list;
}

}  // namespace cluster

namespace cluster::operators {

SecretInfo info_of(SecretRecord secret) {
  return {.name = std::move(secret.name),
          .size = secret.size,
          .set_at = secret.set_at,
          .set_by = std::move(secret.set_by),
          .key = std::move(secret.value.key),
          .revision = secret.revision};
}

TokenInfo info_of(TokenRecord token) {
  for (std::string& group : token.groups) group = shown_name(group);
  return {.id = std::move(token.id),
          .principal = std::move(token.principal),
          .groups = std::move(token.groups),
          .description = std::move(token.description),
          .created_at = token.made_at,
          .created_by = std::move(token.made_by),
          .expires_at = token.expires_at};
}

AuditEntry info_of(AuditRecord row) {
  return {.position = row.position,
          .at = row.at,
          .who = std::move(row.who),
          .what = std::move(row.what),
          .from = std::move(row.from),
          .refused = std::move(row.refused)};
}

Listing list_of(const wire::SecretRows& secrets, WallTime now) {
  std::vector<SecretInfo> records;
  records.reserve(secrets.rows.size());
  for (const auto& row : secrets.rows) records.push_back(info_of(row));
  return cluster::list_of(records, now);
}

Listing list_of(const wire::AuditRows& audit) {
  std::vector<AuditEntry> records;
  records.reserve(audit.rows.size());
  for (const auto& row : audit.rows) records.push_back(info_of(row));
  return cluster::list_of(records);
}

Listing grants_of(const wire::AccessRows& access, WallTime now) {
  return cluster::list_of(access.grants, now);
}

Listing tokens_of(const wire::AccessRows& access, WallTime now) {
  std::vector<TokenInfo> records;
  records.reserve(access.tokens.size());
  for (const auto& row : access.tokens) records.push_back(info_of(row));
  return cluster::list_of(records, now);
}

}  // namespace cluster::operators

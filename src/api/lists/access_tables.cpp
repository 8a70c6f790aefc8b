// The tables of secrets, grants, tokens and the audit log.
#include "api/lists/access_lists.hpp"
#include "api/lists/lists.hpp"
#include "api/lists/tables.hpp"
#include "api/model/group_names.hpp"
#include "cluster/client/listings.hpp"
#include "cluster/text.hpp"

namespace cluster::operators {
namespace {

const FieldTable<SecretInfo>& secret_row_table() {
  using Row = SecretInfo;
  static const auto& table = *new FieldTable<Row>{{"name", &Row::name, "SECRET"},
                                                  {"bytes", &Row::size, "BYTES"},
                                                  {"set", age_of(&Row::set_at), "AGE"},
                                                  {"set_by", &Row::set_by, "SET BY"},
                                                  {"key", &Row::key, "KEY"}};
  return table;
}

}  // namespace

const FieldTable<AuditEntry>& audit_row_table() {
  using Row = AuditEntry;
  static const auto& table = *new FieldTable<Row>(
      "AuditRow", "A change, or a request that was refused.",
      {{"at", &Row::at, "WHEN"},
       {"position", &Row::position},
       {"who", &Row::who, "WHO"},
       {"from", &Row::from, "FROM"},
       {"what", &Row::what, "WHAT"},
       {"refused", or_null(&Row::refused),
        HeadingIfAny("REFUSED", [](const Row& row) { return !row.refused.empty(); })},
       {"last_evicted", &Row::last_evicted,
        OnlyIf([](const Row& row) { return row.last_evicted != 0; }), SchemaType{"integer|null"}}});
  return table;
}

const FieldTable<GrantRecord>& grant_row_table() {
  using Row = GrantRecord;
  static const auto& table = *new FieldTable<Row>(
      "GrantRow", "A grant. Commas separate its `rights` and `users`.",
      {{"principal", [](const Row& row) { return shown_name(row.principal); }, "WHO"},
       {"rights", [](const Row& row) { return joined(row.rights); }, "RIGHTS"},
       {"role", &Row::role, "ROLE"},
       {"job", &Row::job, "JOB"},
       {"users", [](const Row& row) { return joined(row.users); }, "USERS"},
       {"set", age_of(&Row::set_at), "AGE"},
       {"set_by", &Row::set_by, "SET BY"},
       {"id", &Row::id}});
  return table;
}

const FieldTable<TokenInfo>& token_row_table() {
  using Row = TokenInfo;
  static const auto& table = *new FieldTable<Row>(
      "TokenRow", "An access token, without its secret.",
      {{"id", &Row::id, "TOKEN"},
       {"principal", &Row::principal, "WHO"},
       {"groups", [](const Row& row) { return joined(row.groups); }, "GROUPS"},
       {"expires",
        [](const Row& row, WallTime now) {
          return with_text(row.expires_at, row.expires_at <= now ? "expired" : "");
        },
        "EXPIRES"},
       {"made", age_of(&Row::created_at), "AGE"},
       {"made_by", &Row::created_by, "MADE BY"},
       {"description", &Row::description, "DESCRIPTION"}});
  return table;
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

namespace cluster {

Listing list_of(const std::vector<SecretInfo>& secrets, WallTime now) {
  return operators::secret_row_table().list(secrets, now);
}

Listing list_of(const std::vector<AuditEntry>& audit) {
  return operators::audit_row_table().list(audit);
}

Listing list_of(const std::vector<GrantRecord>& grants, WallTime now) {
  return operators::grant_row_table().list(grants, now);
}

Listing list_of(const std::vector<TokenInfo>& tokens, WallTime now) {
  return operators::token_row_table().list(tokens, now);
}

}  // namespace cluster

#include "api/lists/access_lists.hpp"
#include <utility>
#include "api/model/group_names.hpp"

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
          .refused = std::move(row.refused),
          .last_evicted = row.last_evicted};
}

}  // namespace cluster::operators

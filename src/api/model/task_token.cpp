#include "api/model/task_token.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <utility>

#include "base/reasons/reasons.hpp"
#include "base/text/base64.hpp"

namespace cluster {
namespace {

constexpr std::size_t task_token_size_max = 1024;

std::string text_of_claims(const TaskClaims& claims) {
  return std::string(task_token_prefix) + to_base64url(claims.task.value()) + '.' +
         std::to_string(claims.launched_at.time_since_epoch().count()) + '.' +
         std::to_string(claims.expires_at.time_since_epoch().count());
}

// The signature is an empty value that is sealed under this name, which no secret can have.
std::string signed_name_of(ClusterUid cluster, const TaskClaims& claims) {
  return std::to_string(cluster.value()) + ' ' + text_of_claims(claims);
}

std::string text_of_token(const TaskClaims& claims, const SealedValue& signature) {
  return text_of_claims(claims) + '.' + signature.key + '.' + to_base64url(signature.data.view());
}

WallTime time_of_claim(std::string_view text) {
  WallTime::rep count = 0;
  std::from_chars(text.data(), text.data() + text.size(), count);
  return WallTime(WallTime::duration(count));
}

}  // namespace

Result<std::string> sign_task_token(SecretBox& keys, ClusterUid cluster, const TaskClaims& claims) {
  const auto signature = keys.seal(signed_name_of(cluster, claims), "");
  if (!signature) return signature.error();
  return text_of_token(claims, *signature);
}

Result<TaskClaims> verify_task_token(SecretBox& keys, ClusterUid cluster, std::string_view token,
                                     WallTime now) {
  const Error invalid{Errc::permission,
                      "the task's token is damaged, or belongs to another cluster"};
  std::array<std::string_view, 6> fields;
  std::string_view rest = token.substr(0, task_token_size_max);
  for (std::string_view& field : fields) {
    field = rest.substr(0, rest.find('.'));
    rest.remove_prefix(std::min(rest.size(), field.size() + 1));
  }
  TaskClaims claims{.task = TaskId(from_base64url(fields[1]).value_or("")),
                    .launched_at = time_of_claim(fields[2]),
                    .expires_at = time_of_claim(fields[3])};
  const SealedValue signature{.key = std::string(fields[4]),
                              .data = Bytes(from_base64url(fields[5]).value_or(""))};
  // This rejects malformed fields, and every other spelling of a valid token.
  if (text_of_token(claims, signature) != token) return invalid;
  const auto opened = keys.open(signed_name_of(cluster, claims), signature);
  if (!opened && opened.error().code != Errc::not_found) return invalid;
  if (!opened || claims.expires_at <= now)
    return reasons::task_token_stale.of(task_token_is_stale).as(Errc::permission);
  return claims;
}

}  // namespace cluster

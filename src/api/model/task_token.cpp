#include "api/model/task_token.hpp"

#include <utility>
#include <vector>

#include "base/reasons/reasons.hpp"
#include "base/text/base64.hpp"
#include "base/text/parse.hpp"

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
  return WallTime(WallTime::duration(to_number<WallTime::rep>(text).value_or(0)));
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
  std::vector<std::string_view> fields = split(token.substr(0, task_token_size_max), ".");
  fields.resize(6);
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

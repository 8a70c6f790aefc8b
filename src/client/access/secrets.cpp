// The calls of `Client` for secrets.
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "api/model/format.hpp"
#include "api/wire/identity_messages.hpp"
#include "api/wire/member_messages.hpp"
#include "api/wire/task_messages.hpp"
#include "base/reasons/reasons.hpp"
#include "base/task/secret_name.hpp"
#include "client/agents/plain_calls.hpp"
#include "client/jobs/job_finder.hpp"
#include "client/receipts.hpp"
#include "client/start.hpp"

namespace cluster::calls {
namespace {

Op<std::vector<SecretInfo>> list_secrets(Call call) {
  auto secrets = co_await call.ask<wire::SecretRows>(wire::GetSecrets());
  if (!secrets) co_return std::move(secrets).error();
  std::erase_if(secrets->rows, [&](const SecretRecord& row) { return !call.shows(row.name); });
  co_return public_records(std::move(secrets->rows));
}

Op<SecretInfo> get_secret(Call call, std::string name) {
  call = call.with_project("");
  auto secrets = co_await list_secrets(call);
  if (!secrets) co_return std::move(secrets).error();
  const auto secret = std::ranges::find(*secrets, name, &SecretInfo::name);
  if (secret == secrets->end()) co_return reasons::not_found("secret", name);
  co_return std::move(*secret);
}

Op<SecretInfo> store_secret(Call call, wire::SetSecretRequest request, ChangeOptions options) {
  if (auto valid = check_secret_name(request.name); !valid) co_return valid.error();
  // A master closes the connection on a very large message, which would look like an outage.
  if (request.value.size() > rules::secret_size_max) {
    co_return Error{Errc::invalid_argument,
                    fmt::format("the value has {} bytes; the most is {}", request.value.size(),
                                rules::secret_size_max)};
  }
  if (auto safe = call.check_privacy("the value"); !safe) co_return safe.error();
  const auto done = co_await commit_with_row(call, request, options);
  if (!done) co_return done.error();
  if (!done->row.secrets.empty()) co_return operators::info_of(done->row.secrets.front());
  auto secret = co_await get_secret(call, request.name);
  if (!secret) co_return unreadable_result(secret.error());
  co_return secret;
}

bool uses_secret(const JobSpec& job, const std::string& secret) {
  return std::ranges::any_of(job.stages, [&](const StageSpec& stage) {
    const auto& secrets = stage.settings.secrets;
    const auto of_backup = [](const VolumeMount& one) { return one.backup.credentials_secret; };
    return std::ranges::find(secrets, secret, &SecretUse::name) != secrets.end() ||
           std::ranges::count(stage.settings.volumes, secret, of_backup) > 0;
  });
}

Op<std::vector<std::string>> find_secret_users(Call call, std::string secret) {
  const auto jobs = co_await open_jobs(call);
  if (!jobs) co_return jobs.error();
  std::vector<std::string> users;
  for (const JobRecord& job : jobs->jobs) {
    const wire::GetJob query{.job = job.spec.id};
    const auto whole = co_await call.ask<wire::JobAnswer>(query);
    if (!whole && whole.error().code != Errc::not_found) co_return whole.error();
    if (whole && uses_secret(whole->job.spec, secret)) users.push_back(job.spec.id.value());
  }
  co_return users;
}

Op<std::vector<SecretInfo>> reseal_all_secrets(Call call) {
  call = call.with_project("");  // The old key may only be dropped when no project needs it.
  auto secrets = co_await list_secrets(call);
  if (!secrets) co_return secrets;
  for (const SecretInfo& secret : *secrets) {
    const wire::ResealSecretRequest request{secret.name};
    const auto done = co_await call.ask<void>(request);
    // It may have been removed since the list was made.
    if (!done && done.error().code != Errc::not_found) co_return done.error();
  }
  // The same key encrypts that of the cluster's own CA.
  const wire::ChangeAuthorityRequest request{.reseals = true};
  const auto done = co_await call.ask<void>(request);
  if (!done && done.error().code != Errc::not_found && done.error().code != Errc::permission)
    co_return done.error();
  co_return co_await list_secrets(call);
}

}  // namespace
}  // namespace cluster::calls

namespace cluster {

Result<void> check_secret_name(const std::string& name) {
  std::string problem = rules::problem_of_secret_name("the secret's name", name);
  if (problem.empty()) return {};
  return Error{Errc::invalid_argument, std::move(problem)};
}

Op<std::vector<SecretInfo>> Client::SecretApi::list() const {
  return calls::start(client_, calls::list_secrets);
}

Op<SecretInfo> Client::SecretApi::get(std::string name) const {
  name = qualified_name(client_.project_, name);
  return calls::start(client_, calls::get_secret, std::move(name));
}

Op<SecretInfo> Client::SecretApi::set(std::string name, Bytes value, ChangeOptions options) const {
  name = qualified_name(client_.project_, name);
  return calls::start(client_, calls::store_secret,
                      wire::SetSecretRequest{std::move(name), std::move(value)},
                      std::move(options));
}

Op<void> Client::SecretApi::remove(std::string name, ChangeOptions options) const {
  name = qualified_name(client_.project_, name);
  return calls::start(client_, calls::apply_change, wire::RemoveSecretRequest{std::move(name)},
                      std::move(options));
}

Op<std::vector<std::string>> Client::SecretApi::jobs_using(std::string name) const {
  name = qualified_name(client_.project_, name);
  return calls::start(client_, calls::find_secret_users, std::move(name));
}

Op<std::vector<SecretInfo>> Client::SecretApi::reseal() const {
  return calls::start(client_, calls::reseal_all_secrets);
}

}  // namespace cluster

// Requests that set and remove secrets.
#include <nlohmann/json.hpp>
#include <utility>

#include "api/wire/access_messages.hpp"
#include "base/reasons/reasons.hpp"
#include "base/task/registry_secret.hpp"
#include "base/task/secret_name.hpp"
#include "base/text/base64.hpp"
#include "base/text/json_text.hpp"
#include "cluster/project_names.hpp"
#include "master/operator/requests/request_kinds.hpp"
#include "master/state/access_control.hpp"
#include "master/state/access_objects.hpp"
#include "master/state/privileged_inputs.hpp"

namespace cluster::operators {
namespace {

// Returns true if secrets can be stored. Otherwise it fails the request.
bool has_secrets(const Call& call) {
  if (call.secrets) return true;
  call.fail(Errc::failed,
            "the leading master has no key for secrets; start all masters with "
            "--secrets-key FILE");
  return false;
}

// With a credential store, `docker login` writes entries without credentials.
std::string problem_of_registry_secret(ByteView value) {
  const auto file = json_from<nlohmann::json>(value);
  if (file.contains("auths") && file["auths"].is_object()) {
    for (const auto& entry : file["auths"]) {
      if (!entry.contains("auth") || !entry["auth"].is_string()) continue;
      if (from_base64(entry["auth"].get<std::string>()).value_or("").find(':') != std::string::npos)
        return {};
    }
  }
  return "the value has no credentials for a registry; use the file that `skopeo login --authfile "
         "FILE REGISTRY` writes";
}

// The right `ingress` replaces `secrets` for ACME accounts and certificates.
RequestNeeds needs_for_secret(const Context& context, const std::string& verb,
                              const std::string& name) {
  const std::string what = verb + " secret " + name;
  if (name.starts_with(wire::acme_secrets) &&
      registry::AccessControl(context.state).allows(context.request.caller, Right::ingress, {}))
    return needs(what, Right::ingress);
  return needs(what, Right::secrets, registry::object_of_secret(name));
}

// Ingresses renew their certificates whoever reads them.
RequestNeeds needs_to_change_secret(const Context& context, const std::string& verb,
                                    const std::string& name) {
  RequestNeeds all = needs_for_secret(context, verb, name);
  if (all.needs.front().right != Right::ingress)
    all.add(registry::host_needs_of_secret(context.state, context.request.caller, name));
  return all;
}

// With `keeps_equal`, only the action knows whether the secret changes.
RequestNeeds needs_for(const Context& context, const wire::SetSecretRequest& set) {
  return set.keeps_equal ? needs_for_secret(context, "set", set.name)
                         : needs_to_change_secret(context, "set", set.name);
}

void set_secret(const Call& call, const wire::SetSecretRequest& set) {
  if (!has_secrets(call)) return;
  std::string problem = rules::problem_of_secret_name("the secret's name", set.name);
  if (problem.empty() && set.value.size() > rules::secret_size_max) {
    problem = "the value has " + std::to_string(set.value.size()) + " bytes; the most is " +
              std::to_string(rules::secret_size_max);
  }
  if (problem.empty() && unqualified_name(set.name) == rules::registry_secret)
    problem = problem_of_registry_secret(set.value.view());
  if (!call.is_valid(std::move(problem))) return;
  if (const SecretRecord* known = set.keeps_equal ? call.state.secrets().get(set.name) : nullptr) {
    const auto present = call.secrets->open(set.name, known->value);
    if (present && present->view() == set.value.view()) return call.reply(wire::Done{});
  }
  if (set.keeps_equal) {
    const Caller& caller = call.request.caller;
    const auto denial =
        registry::AccessControl(call.state)
            .denial(caller, registry::host_needs_of_secret(call.state, caller, set.name));
    if (!denial.empty()) return call.fail(denial.as(Errc::permission));
  }
  if (!call.state.secrets().contains(set.name) &&
      !call.has_share(
          {.limit = registry::SharedLimit::secrets,
           .owner = registry::share_owner(call.state, registry::object_of_secret(set.name))}))
    return;
  auto value = call.secrets->seal(set.name, set.value.view());
  if (!value) return call.reply(wire::Failure{std::move(value).error()});
  call.propose("set secret " + set.name,
               SetSecret{.secret = {.name = set.name,
                                    .value = *std::move(value),
                                    .size = static_cast<std::uint32_t>(set.value.size()),
                                    .set_at = call.at.wall,
                                    .set_by = call.request.who}},
               refusal_is_failure);
}

RequestNeeds needs_for(const Context&, const wire::ResealSecretRequest& reseal) {
  return needs("encrypt secret " + reseal.name, Right::secrets,
               registry::object_of_secret(reseal.name));
}

void reseal_secret(const Call& call, const wire::ResealSecretRequest& reseal) {
  if (!has_secrets(call)) return;
  const SecretRecord* secret = call.state.secrets().get(reseal.name);
  if (!secret) return call.fail(reasons::not_found("secret", reseal.name));
  auto value = call.secrets->open(reseal.name, secret->value);
  if (!value) return call.reply(wire::Failure{std::move(value).error()});
  auto sealed = call.secrets->seal(reseal.name, value->view());
  if (!sealed) return call.reply(wire::Failure{std::move(sealed).error()});
  if (sealed->key == secret->value.key) return call.reply(wire::Done{});
  SecretRecord next = *secret;
  next.value = *std::move(sealed);
  call.propose("encrypt secret " + reseal.name + " with key " + next.value.key,
               SetSecret{.secret = std::move(next), .is_resealed = true},
               // An operator has set or removed it in the meantime. A new value has the newest key.
               refusal_is_done);
}

RequestNeeds needs_for(const Context& context, const wire::RemoveSecretRequest& remove) {
  return needs_to_change_secret(context, "remove", remove.name);
}

void remove_secret(const Call& call, const wire::RemoveSecretRequest& remove) {
  if (!call.state.secrets().contains(remove.name)) {
    return call.fail(reasons::not_found("secret", remove.name));
  }
  // A refusal means that it was removed in the meantime.
  call.propose("remove secret " + remove.name, RemoveSecret{remove.name}, refusal_is_done);
}

RequestNeeds needs_for(const Context& context, const wire::GetAcmeSecret& get) {
  return needs_for_secret(context, "read", wire::acme_secrets + get.name);
}

void get_acme_secret(const Call& call, const wire::GetAcmeSecret& get) {
  if (!has_secrets(call)) return;
  const std::string name = wire::acme_secrets + get.name;
  const SecretRecord* secret = call.state.secrets().get(name);
  if (!secret) return call.fail(reasons::not_found("secret", name));
  auto value = call.secrets->open(name, secret->value);
  if (!value) return call.reply(wire::Failure{std::move(value).error()});
  call.reply(wire::AcmeSecret{*std::move(value)});
}

wire::SecretRows secret_rows(const View& view, const registry::CallerRights& rights) {
  wire::SecretRows response;
  for (const auto& [name, secret] : view.state.secrets) {
    const bool is_shared =
        name.starts_with(wire::acme_secrets) && rights.allows(Right::ingress, {});
    if (!is_shared && !rights.allows(Right::secrets, registry::object_of_secret(view.state, name)))
      continue;
    response.rows.push_back({.name = name,
                             .value = {.key = secret.value.key, .data = {}},
                             .size = secret.size,
                             .set_at = secret.set_at,
                             .set_by = secret.set_by,
                             .revision = secret.revision});
  }
  return response;
}

RequestNeeds needs_for(const Context& context, const wire::GetSecrets&) {
  const bool is_ingress =
      registry::AccessControl(context.state).allows(context.request.caller, Right::ingress, {});
  return needs_some("list secrets", is_ingress ? Right::ingress : Right::secrets);
}

}  // namespace

RequestKind handle_with(Handler<wire::SetSecretRequest> handler) {
  return handler.needs<needs_for>().performs<set_secret>();
}
RequestKind handle_with(Handler<wire::ResealSecretRequest> handler) {
  return handler.needs<needs_for>().performs<reseal_secret>();
}
RequestKind handle_with(Handler<wire::RemoveSecretRequest> handler) {
  return handler.needs<needs_for>().performs<remove_secret>();
}
RequestKind handle_with(Handler<wire::GetAcmeSecret> handler) {
  return handler.needs<needs_for>().performs<get_acme_secret>();
}
RequestKind handle_with(Handler<wire::GetSecrets> handler) {
  return handler.needs<needs_for>().answers<secret_rows>();
}

}  // namespace cluster::operators

#include "api/pki/signer.hpp"

#include <algorithm>
#include <array>

#include "base/text/base64.hpp"
#include "base/text/hex.hpp"
#include "runtime/net/tls/certificates.hpp"
#include "runtime/net/tls/signing.hpp"
#include "runtime/peer_names.hpp"

namespace cluster::pki {
namespace {

// No secret can have this name, so no task can get the key.
constexpr std::string_view sealed_name = "(the CA's signing key)";
constexpr auto root_lifetime = std::chrono::days(3650);
// Only a leader can replace a CA, and nobody leads while it is invalid. So its validity must not
// depend on a clock that may have been ahead.
constexpr WallTime root_valid_from{std::chrono::days(1)};
constexpr std::array<std::string_view, 3> uri_prefixes{
    "cluster:agent:", "cluster:member:", "cluster:client:"};

Error no_secrets_key() {
  return {Errc::failed,
          "the leading master has no secrets key; start all masters with --secrets-key FILE"};
}

std::string endorsed_text(const Root& root) { return "cluster next CA 1\n" + root.certificate; }

}  // namespace

Result<SealedKey> seal_key(SecretBox* box, const std::string& key) {
  if (box == nullptr) return no_secrets_key();
  const auto value = box->seal(sealed_name, key);
  if (!value) return value.error();
  SealedKey sealed{.key = value->key};
  append_base64(value->data.view(), sealed.data);
  return sealed;
}

Result<std::string> open_key(SecretBox* box, const SealedKey& sealed) {
  if (box == nullptr) return no_secrets_key();
  const auto key =
      box->open(sealed_name, {sealed.key, Bytes(from_base64(sealed.data).value_or(""))});
  if (!key) return Error{Errc::failed, key.error().context};
  return std::string(key->view());
}

Root root_of(const std::string& certificate) {
  Root root{.certificate = certificate};
  if (const auto facts = net::describe_certificate(certificate)) {
    const auto lifetime =
        std::min<WallTime::duration>(facts->validity.end - facts->validity.begin, root_lifetime);
    root.rotate_at = facts->validity.end - lifetime / 5;
  }
  return root;
}

Result<NewRoot> make_root(SecretBox* box, const SealedKey* previous, WallTime now) {
  const auto suffix = net::random_bytes(4);
  if (!suffix) return suffix.error();
  const auto made =
      net::make_authority("cluster CA " + hex_of(*suffix), {root_valid_from, now + root_lifetime});
  if (!made) return made.error();
  const auto sealed = seal_key(box, made->key);
  if (!sealed) return sealed.error();
  NewRoot next{.root = root_of(made->certificate), .key = *sealed};
  if (previous == nullptr) return next;
  const auto key = open_key(box, *previous);
  const auto signature = key ? endorse(*key, next.root) : key;
  if (!signature) return signature.error();
  next.root.endorsement = *signature;
  return next;
}

Result<AuthorityRecord> import_authority(SecretBox* box, const std::string& certificates,
                                         const std::string& key, WallTime now) {
  AuthorityRecord record{.is_imported = true, .settings = {default_lifetime, default_grace}};
  const net::CertificateRequest trial{
      .common_name = "trial", .uris = {"trial:key"}, .hosts = {}, .validity = {now, now}};
  for (const std::string& certificate : net::split_certificates(certificates)) {
    const auto facts = net::describe_certificate(certificate);
    if (record.roots.empty() && facts && facts->is_authority && facts->validity.end > now &&
        net::certify({certificate, key}, trial, certificate)) {
      record.roots.push_back(root_of(certificate));
    } else {
      record.others += certificate;
    }
  }
  if (record.roots.empty()) {
    return Error{Errc::invalid_argument,
                 "the key belongs to no valid CA among these certificates; both must be PEM text, "
                 "and the key unencrypted ECDSA or RSA"};
  }
  const auto sealed = seal_key(box, key);
  if (!sealed) return sealed.error();
  record.signing_key = *sealed;
  return record;
}

Result<std::string> endorse(const std::string& key, const Root& root) {
  return net::sign_text(key, endorsed_text(root));
}

bool is_endorsed(const std::string& certificate, const Root& root, const std::string& endorsement) {
  return net::is_signed_by(certificate, endorsed_text(root), endorsement);
}

Result<std::string> issue_certificate(SecretBox* box, const Trust& trust,
                                      const IdentityRecord& record, const std::string& holder,
                                      WallTime now) {
  const auto key = open_key(box, trust.signing_key);
  if (!key) return key.error();
  const IdentityInfo& identity = record.info;
  const std::string prefix(uri_prefixes.at(static_cast<std::size_t>(identity.kind)));
  std::vector<std::string> uris{prefix + identity.name};
  if (record.space) uris.push_back(std::string(runtime::work_name_prefix) + *record.space);
  // The common name has a space, so that no HTTPS client takes it for a host name.
  return net::certify({trust.signer, *key},
                      {.common_name = std::string(word_of(identity.kind)) + " " + identity.name,
                       .uris = std::move(uris),
                       .hosts = record.hosts,
                       .serves = identity.kind != IdentityKind::user,
                       .validity = {now - backdating, identity.expires_at}},
                      holder);
}

Result<IdentityRecord> identity_in(const std::string& certificate) {
  const auto facts = net::describe_certificate(certificate);
  if (!facts) return facts.error();
  IdentityRecord record{.key = net::fingerprint_of(certificate),
                        .valid_until = facts->validity.end,
                        .space = runtime::work_space_in(facts->names)};
  record.info = {.id = id_of(record.key), .expires_at = facts->validity.end};
  int owners = 0;
  for (const std::string& name : facts->names) {
    const auto* prefix =
        std::ranges::find_if(uri_prefixes, [&](auto one) { return name.starts_with(one); });
    if (prefix != uri_prefixes.end()) {
      ++owners;
      record.info.kind = static_cast<IdentityKind>(prefix - uri_prefixes.begin());
      record.info.name = name.substr(prefix->size());
    } else if (name.find(':') == std::string::npos ||
               name.find_first_not_of("0123456789abcdef:.") == std::string::npos) {
      record.hosts.push_back(name);
    }
  }
  if (owners == 1) return record;
  return Error{Errc::invalid_argument,
               "the certificate must name exactly one member, agent or client"};
}

std::string successors_of(const std::string& fingerprint, const std::vector<Root>& roots) {
  std::string trusted;
  const Root* previous = nullptr;
  for (const Root& root : roots) {
    const auto certificates = net::split_certificates(root.certificate);
    // A second certificate in the text would be trusted without a check.
    if (certificates.size() != 1) break;
    const bool is_trusted = previous == nullptr
                                ? net::fingerprint_of(root.certificate) == fingerprint
                                : is_endorsed(previous->certificate, root, root.endorsement);
    if (!is_trusted) continue;
    trusted += certificates.front();
    previous = &root;
  }
  return trusted;
}

}  // namespace cluster::pki

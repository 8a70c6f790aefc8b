#include "client/ca/enroll.hpp"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <filesystem>

#include "api/pki/holder/channel.hpp"
#include "api/pki/holder/folder.hpp"
#include "api/pki/signer.hpp"
#include "api/pki/token.hpp"
#include "cluster/credentials.hpp"
#include "cluster/runtime.hpp"
#include "cluster/text.hpp"
#include "replog/recovery/in_place.hpp"
#include "replog/storage/directory.hpp"
#include "runtime/file_lock.hpp"
#include "runtime/net/socket.hpp"
#include "runtime/net/text_file.hpp"
#include "runtime/net/tls/certificates.hpp"
#include "runtime/net/tls/secret_keys.hpp"
#include "runtime/net/tls/signing.hpp"

namespace cluster::pki {
namespace {

// Keeps the agent's id while a revoked identity is being replaced, which may be interrupted.
constexpr const char* former_agent_file = "former-agent";

constexpr Duration join_timeout = std::chrono::seconds(8);

Error invalid(std::string why) { return {Errc::invalid_argument, std::move(why)}; }

bool is_wildcard(const std::string& host) { return host.empty() || is_wildcard_host(host); }

WallTime wall_now() {
  return std::chrono::floor<WallTime::duration>(std::chrono::system_clock::now());
}

std::string own_hostname() {
  std::array<char, 254> name{};
  ::gethostname(name.data(), name.size() - 1);
  return name.data();
}

void add_hosts(std::vector<std::string>& hosts, const std::vector<std::string>& more) {
  for (const std::string& host : more) {
    if (net::is_certifiable_host(host) && !is_wildcard(host) &&
        std::ranges::count(hosts, host) == 0)
      hosts.push_back(host);
  }
}

std::vector<std::string> texts_of(const std::vector<Endpoint>& endpoints) {
  std::vector<std::string> texts(endpoints.size());
  std::ranges::transform(endpoints, texts.begin(),
                         [](const Endpoint& one) { return to_string(one); });
  return texts;
}

// One enrollment, while the folder is locked.
struct Enroller {
  const std::string& directory;
  const Folder& folder;
  const Enrollment& options;
  const SecretJoin* by_secret = nullptr;
  WallTime now = wall_now();
  HolderState state{};
  std::string key{};

  Result<void> run() {
    const bool is_enrolled = folder.has(state_file);
    if (is_enrolled) {
      auto stored = folder.load();
      if (!stored) return std::move(stored).error();
      state = *std::move(stored);
    }
    const auto hosts = state.hosts;
    add_hosts(state.hosts, options.hosts);
    if (hosts != state.hosts) state.confirmed_step = 0;
    state.identity.hostname = own_hostname();
    Result<void> done;
    if (by_secret != nullptr) {
      done = join_by_secret(is_enrolled);
    } else if (!options.token.empty()) {
      done = join(is_enrolled);
    } else if (!options.create) {
      if (!is_enrolled) done = adopt();
    } else if (!is_enrolled) {
      done = create();
    } else if (state.identity.kind != IdentityKind::master) {
      done = belongs_to_other();
    } else if (state.is_founding && !options.secrets_key_file.empty()) {
      done = copy_secrets_key(options.secrets_key_file);
    }
    if (!done) return done;
    if (auto saved = folder.save(state); !saved)
      return Error{saved.error().code, saved.error().context, Outcome::maybe};
    ::unlink(folder.path_of(former_agent_file).c_str());
    return {};
  }

  Error belongs_to_other() const {
    return {Errc::already_exists, directory + " already belongs to " + describe(state.identity) +
                                      "; run `cluster leave` first, or use another directory"};
  }

  // The key is durable before a master sees it, so that a repeated attempt is recognized.
  Result<void> prepare_key(bool is_new) {
    const auto stored = folder.read(key_file);
    const auto shown = state.certificate.empty() ? folder.read("cert.pem")
                                                 : Result<std::string>(state.certificate);
    if (!is_new && stored && shown && net::check_certificates({*shown, *stored, *shown})) {
      key = *stored;
      state.certificate = *shown;
      return {};
    }
    if (!is_new && !state.certificate.empty())
      return Error{Errc::corrupt, folder.path_of(key_file) + " is missing or damaged"};
    const auto made = net::make_authority("cluster newcomer", {now, now});
    if (!made) return made.error();
    key = made->key;
    state.certificate = made->certificate;
    if (auto written = folder.write(key_file, key); !written) return written;
    return folder.write("cert.pem", state.certificate);
  }

  // Keys that the folder has already stay, after the new ones.
  Result<void> copy_secrets_key(const std::string& path) const {
    if (const auto valid = net::open_secret_keys(path); !valid) return valid.error();
    const auto text = net::read_file(path);
    if (!text) return text.error();
    const auto present = folder.read(secrets_file);
    if (present && present->starts_with(*text)) return {};
    return folder.write(secrets_file, present ? *text + "\n" + *present : *text);
  }

  void set_endpoint(const Endpoint& endpoint) {
    state.endpoint = to_string(endpoint);
    add_hosts(state.hosts,
              {endpoint.host, state.identity.hostname, "localhost", "127.0.0.1", "::1"});
  }

  Result<void> create() {
    if (is_wildcard(options.advertise.host) || options.advertise.port == 0) {
      return invalid(
          "the first master needs the address and port at which other machines reach it: set "
          "`advertise`");
    }
    const auto restored = replog::read_directory(directory);
    if (restored && options.secrets_key_file.empty()) {
      return invalid(
          directory +
          " has a master's data already. If it was restored from a backup, name that cluster's "
          "secrets key (--secrets-key FILE); a running cluster gets a CA by `cluster ca import`");
    }
    const auto fresh = net::make_secret_key();
    if (!fresh) return fresh.error();
    auto prepared = options.secrets_key_file.empty() ? folder.write(secrets_file, *fresh)
                                                     : copy_secrets_key(options.secrets_key_file);
    if (prepared) prepared = prepare_key(true);
    if (!prepared) return prepared;
    const auto box = net::open_secret_keys(folder.path_of(secrets_file));
    if (!box) return box.error();
    const auto made = make_root(box->get(), nullptr, now);
    if (!made) return made.error();
    set_endpoint(options.advertise);
    state.is_founding = true;
    state.trust = {.authorities = made->root.certificate,
                   .signer = made->root.certificate,
                   .signing_key = made->key,
                   .masters = {state.endpoint},
                   .lifetime = options.certificate_lifetime == Duration()
                                   ? default_lifetime
                                   : options.certificate_lifetime};
    state.identity = {.id = id_of(net::fingerprint_of(state.certificate)),
                      .kind = IdentityKind::master,
                      .name = std::to_string(restored ? restored->identity.member.value() : 1),
                      .hostname = own_hostname(),
                      .joined_at = now,
                      .expires_at = after(now, state.trust.lifetime)};
    const auto certificate =
        issue_certificate(box->get(), state.trust, {.info = state.identity, .hosts = state.hosts},
                          state.certificate, now);
    if (!certificate) return certificate.error();
    state.certificate = *certificate;
    return {};
  }

  Result<void> adopt() {
    const std::string& from = options.adopt;
    const auto files = certificate_files({from + "/cert.pem", from + "/key.pem", from + "/ca.pem"})
                           ->certificates();
    if (!files) return files.error();
    if (auto valid = net::check_certificates(**files); !valid)
      return invalid(from + ": " + valid.error().context);
    const auto identity = identity_in((*files)->chain);
    if (!identity) return invalid(from + ": " + identity.error().context);
    state.identity = identity->info;
    state.identity.hostname = own_hostname();
    state.certificate = (*files)->chain;
    state.trust = {.authorities = (*files)->authorities, .lifetime = default_lifetime};
    state.seeds = texts_of(options.masters);
    add_hosts(state.hosts, identity->hosts);
    if (state.identity.kind == IdentityKind::master) {
      auto copied = copy_secrets_key(options.secrets_key_file.empty() ? from + "/" + secrets_file
                                                                      : options.secrets_key_file);
      if (!copied) return copied;
      if (!is_wildcard(options.advertise.host)) set_endpoint(options.advertise);
    } else if (options.masters.empty()) {
      return invalid("to adopt the certificate of an agent or a user, name the masters");
    }
    return folder.write(key_file, (*files)->key);
  }

  Result<void> join(bool is_enrolled) {
    const auto token = decode_token(options.token);
    if (!token) return token.error();
    const std::string id = id_of(net::digest_of(token->secret));
    if (is_enrolled && state.identity.kind != token->kind) return belongs_to_other();
    if (id == state.token)
      return state.identity.is_revoked ? revocation_error(state.identity) : Result<void>();
    if (token->kind == IdentityKind::master && !is_enrolled) {
      if (options.advertise.port == 0) return invalid("a master needs a port: set `advertise`");
      if (!folder.has(key_file) && replog::read_directory(directory))
        return invalid(directory + " has a master's data already; use an empty directory");
    }
    if (auto prepared = prepare_key(false); !prepared) return prepared;
    if (const auto former = folder.read(former_agent_file); former && !is_enrolled)
      state.agent = *former;
    auto response = ask_masters(*token);
    if (response && response->identity.is_revoked) {
      if (auto retired = retire_identity(token->kind, is_enrolled); !retired) return retired;
      is_enrolled = false;
      response = ask_masters(*token);
    }
    if (!response && response.error().code == Errc::unreachable) {
      Error error = response.error();
      error.context +=
          "; a token names the masters of its time, so if these are lost, get a new one from "
          "`cluster join-tokens create`";
      return error;
    }
    if (!response) return std::move(response).error();
    state.token = id;
    return accept(*response, token->addresses, is_enrolled);
  }

  // The leader decides whether this becomes a member.
  Result<void> join_by_secret(bool is_enrolled) {
    if (auto prepared = prepare_key(false); !prepared) return prepared;
    const std::vector<std::string> own_hosts = state.hosts;
    const auto verify = [&](const Greeting& greeting) {
      auto verified = verify_for_secret(greeting, by_secret->keys.authority.certificate, now);
      if (!verified) return verified;
      const std::string origin = net::fingerprint_of(greeting.hello.roots.front().certificate);
      if (is_enrolled && origin != state.origin &&
          !verify_for_holder(greeting, {.authorities = state.trust.authorities}, now))
        return Result<void>(Error{Errc::wrong_cluster, directory + " belongs to another cluster"});
      state.origin = origin;
      return verified;
    };
    const auto request = [&](const Greeting& greeting) {
      if (!is_enrolled) set_endpoint({own_host(greeting), options.advertise.port});
      return Request{.verb = Verb::join,
                     .secret = by_secret->keys.proof,
                     .endpoint = state.endpoint,
                     .hostname = state.identity.hostname,
                     .hosts = state.requested_hosts(),
                     .founders = by_secret->founders,
                     .is_founder = by_secret->is_founder};
    };
    const auto response = exchange({by_secret->addresses, verify, request}, join_timeout);
    if (!response) return response.error();
    if (response->identity.kind != IdentityKind::master) {
      state.endpoint.clear();
      state.hosts = own_hosts;
    }
    // The other addresses may be those of copies that only work.
    return accept(*response, {}, is_enrolled);
  }

  const std::string& own_host(const Greeting& greeting) const {
    return is_wildcard(options.advertise.host) ? greeting.hello.seen_as : options.advertise.host;
  }

  Result<void> accept(const Response& response, const std::vector<Endpoint>& seeds,
                      bool is_enrolled) {
    if (response.identity.is_revoked) return revocation_error(response.identity);
    const IdentityKind kind = response.identity.kind;
    state.namesake = response.namesake == state.agent ? "" : response.namesake;
    state.seeds = texts_of(seeds);
    state.accept(response);
    // Only a rotation waits for confirmations.
    state.confirmed_step = state.trust.authorities == state.trust.signer ? state.trust.step : 0;
    // An agent's id derives from its key. A master keeps its agent, unless that was declared gone.
    const bool has_new_id = kind == IdentityKind::agent && !is_enrolled;
    if (has_new_id || response.is_agent_gone) state.retired_agent = state.agent;
    if (has_new_id || (kind == IdentityKind::master && state.agent.empty()))
      state.agent = "agent-" + state.identity.id;
    if (kind != IdentityKind::master || is_enrolled) return {};
    state.member_token = response.member_token;
    auto written = folder.write(secrets_file, response.secrets_key);
    return written ? written : Error{written.error().code, written.error().context, Outcome::maybe};
  }

  // Gives up a revoked key, and a master's log with it. The agent's directory stays.
  Result<void> retire_identity(IdentityKind kind, bool is_enrolled) {
    Result<void> done;
    if (kind != IdentityKind::user) done = folder.write(former_agent_file, state.agent);
    if (kind == IdentityKind::master) {
      state.identity.is_revoked = true;
      if (done && is_enrolled) done = folder.save(state);
      if (done) done = replog::retire_log(directory);
      if (options.advertise.port != 0) state.endpoint.clear();
    }
    if (!done) return done;
    ::unlink(folder.path_of(state_file).c_str());
    return prepare_key(true);
  }

  Result<Response> ask_masters(const Token& token) {
    const auto verify = [&](const Greeting& greeting) -> Result<void> {
      auto verified = verify_for_token(greeting, token.fingerprint, wall_now());
      if (!verified || state.trust.authorities.empty() ||
          state.origin == net::fingerprint_of(greeting.hello.roots.front().certificate) ||
          verify_for_holder(greeting, {.authorities = state.trust.authorities}, wall_now())) {
        if (verified) state.origin = net::fingerprint_of(greeting.hello.roots.front().certificate);
        return verified;
      }
      return Error{Errc::wrong_cluster, directory +
                                            " belongs to another cluster than the token; run "
                                            "`cluster leave` first, or use another directory"};
    };
    const auto request = [&](const Greeting& greeting) {
      const std::string& own = own_host(greeting);
      if (token.kind == IdentityKind::master && state.endpoint.empty())
        set_endpoint({own, options.advertise.port});
      // The node corrects this guess once its agent has registered.
      if (token.kind == IdentityKind::agent && state.agent_hosts.empty() && !is_loopback({own, 0}))
        add_hosts(state.agent_hosts, {own, state.identity.hostname});
      return Request{.verb = Verb::join,
                     .secret = token.secret,
                     .endpoint = state.endpoint,
                     .hostname = state.identity.hostname,
                     .hosts = state.requested_hosts(),
                     .agent = token.kind == IdentityKind::master ? state.agent : ""};
    };
    return exchange({.masters = token.addresses,
                     .verify = verify,
                     .request = request,
                     .waits_for_leader = true},
                    options.timeout > Duration() ? options.timeout : join_timeout);
  }

  Result<Response> exchange(Exchange asked, Duration timeout) const {
    const auto shown = std::make_shared<SharedCertificates>();
    shown->set({state.certificate, key, state.certificate});
    Runtime runtime = Runtime::threads({.security = Tls{shown}, .deliver_on_node_thread = true});
    asked.deadline = runtime.host().now() + timeout;
    return Channel(runtime.host()).ask(asked, options.cancel);
  }
};

Result<void> check_enrollment(const std::string& directory, const Enrollment& options) {
  if (directory.empty()) return invalid("an enrollment needs a directory");
  const std::array ways{options.create, !options.token.empty(), !options.adopt.empty(),
                        !options.secret.empty()};
  if (std::ranges::count(ways, true) != 1)
    return invalid("an enrollment needs exactly one of `create`, `token`, `adopt` and `secret`");
  for (const std::string& host : options.hosts) {
    if (!net::is_certifiable_host(host))
      return invalid("'" + host + "' is no host: write a name or an address, without a port");
  }
  if (options.hosts.size() > 24) return invalid("a machine can have at most 24 further hosts");
  std::string problem = problem_of_settings({.certificate_lifetime = options.certificate_lifetime});
  return problem.empty() ? Result<void>() : invalid(std::move(problem));
}

Result<void> enroll_locked(const std::string& directory, const Enrollment& options,
                           const SecretJoin* by_secret) {
  if (auto valid = check_enrollment(directory, options); !valid) return valid;
  const Folder folder(directory);
  std::error_code ignored;
  std::vector<std::filesystem::path> created;
  for (std::filesystem::path path = folder.path();
       path.has_relative_path() && !std::filesystem::exists(path, ignored);
       path = path.parent_path()) {
    created.push_back(path);
  }
  if (auto made = folder.create(); !made) return made;
  runtime::FileLock lock;
  if (const int number = lock.take(folder.path_of("lock"), 0600); number != 0) {
    return Error{Errc::address_in_use,
                 "cannot lock " + folder.path() + ": " +
                     (number == EWOULDBLOCK ? "another process is enrolling it"
                                            : net::describe_errno(number))};
  }
  const bool had_key = folder.has(key_file);
  auto done = Enroller{directory, folder, options, by_secret}.run();
  if (!done && done.error().outcome == Outcome::not_applied && !had_key && !created.empty()) {
    std::filesystem::remove_all(folder.path(), ignored);
    for (const auto& path : created) std::filesystem::remove(path, ignored);
  }
  return done;
}

}  // namespace

Result<void> enroll(const std::string& directory, const Enrollment& options) {
  if (!options.secret.empty() || !options.peers.empty())
    return invalid("only `Node::open` takes a `secret` and `peers`; others join with a token");
  return enroll_locked(directory, options, nullptr);
}

Result<void> enroll(const std::string& directory, const Enrollment& options,
                    const SecretJoin& by_secret) {
  return enroll_locked(directory, options, &by_secret);
}

}  // namespace cluster::pki

namespace cluster {

Result<Credentials> Credentials::enroll(const std::string& directory,
                                        const Enrollment& enrollment) {
  if (auto done = pki::enroll(directory, enrollment); !done) return std::move(done).error();
  return open(directory);
}

}  // namespace cluster

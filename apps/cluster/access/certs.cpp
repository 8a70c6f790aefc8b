// `cluster certs`: an authority for a cluster, and certificates for its members, agents and users.
#include <cstdio>
#include <filesystem>
#include <memory>

#include "cli.hpp"
#include "cluster/certificates.hpp"
#include "cluster/client/certificate_expiry.hpp"
#include "json.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct CertsOptions {
  enum class Action { init, member, agent, client, show } action = Action::show;
  std::string path;
  std::uint64_t id = 0;
  std::string name;
  std::vector<std::string> hosts;
  std::uint32_t days = 0;
  bool json = false;
};

CertificateOwner owner_of(const CertsOptions& options) {
  CertificateOwner owner{
      .kind = CertificateOwner::Kind::client, .name = options.name, .hosts = options.hosts};
  if (options.action == CertsOptions::Action::agent) owner.kind = CertificateOwner::Kind::agent;
  if (options.action == CertsOptions::Action::member) {
    owner.kind = CertificateOwner::Kind::member;
    owner.name = std::to_string(options.id);
  }
  return owner;
}

int add(const CertsOptions& options) {
  auto folder =
      CertificateAuthority(options.path).issue(owner_of(options), std::chrono::days(options.days));
  if (!folder) return fail(folder.error());
  if (options.json) {
    print_json({{"directory", *folder}});
    return 0;
  }
  bool is_client = options.action == CertsOptions::Action::client;
  std::printf("created %s\n", folder->c_str());
  if (is_client) {
    const std::string word = shell_word(*folder);
    std::printf("use it with --certs %s, or CLUSTER_CERTS=%s\n", word.c_str(), word.c_str());
  } else {
    std::printf("copy it to its machine, and start the %s there with --certs\n",
                options.action == CertsOptions::Action::member ? "master" : "agent");
  }
  return 0;
}

int show(const std::string& path, bool as_json) {
  std::string file = std::filesystem::is_directory(path) ? certificates_in(path).chain : path;
  if (!std::filesystem::exists(file)) file = path + "/ca.pem";
  const auto facts = read_certificate(file);
  if (!facts) return fail(facts.error());
  const Duration left = facts->valid_until - wall_now();
  if (as_json) {
    print_json({{"file", file},
                {"name", facts->common_name},
                {"is_authority", facts->is_authority},
                {"names", facts->names},
                {"issuer", facts->issuer},
                {"valid_from", utc_text(facts->valid_from)},
                {"valid_until", utc_text(facts->valid_until)},
                {"expired", left <= Duration{}},
                {"expiring", left <= certificate_warning_time}});
    return 0;
  }
  std::string names;
  for (const auto& name : facts->names) names += (names.empty() ? "" : ", ") + name;
  std::printf("file     %s\n", file.c_str());
  std::printf("name     %s%s\n", facts->common_name.c_str(),
              facts->is_authority ? " (an authority)" : "");
  if (!names.empty()) std::printf("for      %s\n", names.c_str());
  std::printf("issuer   %s\n", facts->issuer.c_str());
  std::printf("valid    %s to %s\n", utc_text(facts->valid_from).c_str(),
              utc_text(facts->valid_until).c_str());
  if (left <= Duration{}) {
    std::printf("warning  expired %s ago\n", age_text(-left).c_str());
  } else if (left <= certificate_warning_time) {
    std::printf("warning  expires in %s\n", age_text(left).c_str());
  }
  return 0;
}

int cmd_certs(const CertsOptions& options) {
  switch (options.action) {
    case CertsOptions::Action::init: {
      auto made = CertificateAuthority(options.path).create(std::chrono::days(options.days));
      if (made) made = ensure_secrets_key(options.path);
      if (!made) return fail(made.error());
      if (options.json) {
        print_json({{"directory", options.path}});
        return 0;
      }
      std::printf("created %s/ca.pem and its key %s/ca.key: keep the key secret\n",
                  options.path.c_str(), options.path.c_str());
      return 0;
    }
    case CertsOptions::Action::show: return show(options.path, options.json);
    case CertsOptions::Action::member:
    case CertsOptions::Action::agent:
    case CertsOptions::Action::client: break;
  }
  return add(options);
}

using Action = CertsOptions::Action;
constexpr std::uint32_t authority_days = 3650;
constexpr std::uint32_t certificate_days = 365;

CliCommand add_certs_action(CliCommand certs, const std::shared_ptr<CertsOptions>& options,
                            Action action, const char* name, const char* help) {
  options->action = action;
  const CliCommand command = certs.add(name, help, [options] { return cmd_certs(*options); });
  command
      .option("directory", options->path,
              action == Action::show ? "A directory of certificates, or one file"
                                     : "The CA's directory")
      .required();
  if (action != Action::show) {
    options->days = action == Action::init ? authority_days : certificate_days;
    command.number("--days", options->days, "Number of days for which it is valid", 1, 36'500)
        .shows_default();
  }
  command.json(options->json);
  return command;
}

}  // namespace

void add_certs(CliCommand program) {
  const CliCommand certs = program.add("certs", "Create certificates for a cluster");
  certs.footer(
      "Examples:\n"
      "  cluster certs init certs                                # a CA, once\n"
      "  cluster certs member certs --id 1 --host 10.0.0.1       # certs/member-1, for machine 1\n"
      "  cluster certs agent certs --name web-1 --host 10.0.0.9  # certs/agent-web-1\n"
      "  cluster certs client certs --name admin                 # certs/client-admin, the owner\n"
      "  cluster certs show certs/member-1                       # for whom, until when\n\n"
      "Copy certs/member-1 to its machine and start the master there with --certs. Everybody with "
      "a\n"
      "certificate from the CA may use the cluster. certs/ca.key signs new certificates: "
      "keep\n"
      "it secret. Processes reload replaced files without a restart. These commands never "
      "overwrite\n"
      "a file.");
  constexpr const char* about_hosts = "A host name or address where it listens; may be repeated";
  const auto fresh = [] { return std::make_shared<CertsOptions>(); };
  add_certs_action(certs, fresh(), Action::init, "init", "Create a certificate authority (CA)");
  const auto member = fresh();
  const CliCommand for_member = add_certs_action(certs, member, Action::member, "member",
                                                 "Create a certificate for a master");
  for_member.number("--id", member->id, "The master's member id", 1).required();
  for_member.option("--host", member->hosts, about_hosts);
  const auto agent = fresh();
  const CliCommand for_agent =
      add_certs_action(certs, agent, Action::agent, "agent", "Create a certificate for an agent");
  for_agent.option("--name", agent->name, "The agent's name").required();
  for_agent.option("--host", agent->hosts, about_hosts).required();
  const auto client = fresh();
  add_certs_action(certs, client, Action::client, "client",
                   "Create a certificate for a user of the cluster")
      .option("--name", client->name, "The user's name")
      .required();
  add_certs_action(certs, fresh(), Action::show, "show",
                   "Show the owner and validity of a certificate");
}

}  // namespace cluster::app

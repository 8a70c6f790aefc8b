// `cluster ca`: shows, configures, rotates and imports the cluster's own CA.
#include <fmt/format.h>

#include <cstdio>
#include <memory>

#include "cli.hpp"
#include "client.hpp"
#include "cluster/client/json.hpp"
#include "input_file.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct CaCommand {
  ConnectOptions client;
  ChangeOptions change;
  bool json = false;
  bool pem = false;
  AuthoritySettings settings;
  RotateAuthorityOptions rotation;
  WaitOption wait;
  std::string directory;
};

using CaAction = Result<AuthorityInfo> (*)(const Client&, const CaCommand&);

Result<AuthorityInfo> show_ca(const Client& client, const CaCommand&) {
  return client.authority_api().get().get();
}

Result<AuthorityInfo> set_ca(const Client& client, const CaCommand& options) {
  if (options.settings == AuthoritySettings())
    return Error{Errc::invalid_argument, "give --lifetime or --grace"};
  return client.authority_api().configure(options.settings, options.change).get();
}

Result<AuthorityInfo> rotate_ca(const Client& client, const CaCommand& options) {
  auto begun = client.authority_api().rotate(options.rotation, options.change).get();
  if (!begun || !options.wait) return begun;
  return client.with({.timeout = options.wait.limit}).authority_api().wait_until_rotated().get();
}

Result<AuthorityInfo> import_ca(const Client& client, const CaCommand& options) {
  const auto certificates = read_text(options.directory + "/ca.pem");
  if (!certificates) return certificates.error();
  const auto key = read_text(options.directory + "/ca.key");
  if (!key) return key.error();
  return client.authority_api().import_existing(*certificates, *key, options.change).get();
}

std::string ca_text(const AuthorityInfo& ca) {
  std::string text = fmt::format(
      "fingerprint  {}\nexpires      {}\nlifetime     {}\ngrace        {}\nsecrets key  "
      "{}\nrotation     {} ({} finished)\n",
      ca.fingerprint, utc_text(ca.expires_at), to_text(ca.settings.certificate_lifetime),
      to_text(ca.settings.renewal_grace), ca.secrets_key, word_of(ca.rotation), ca.rotations);
  for (const std::string& machine : ca.waiting_for) text += "waiting for  " + machine + "\n";
  return text;
}

int run_ca(const CaCommand& options, CaAction action) {
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  const auto ca = action(**client, options);
  if (!ca) return fail(ca.error());
  if (options.json) {
    std::puts(record_to_json(*ca, 2).c_str());
  } else {
    std::printf("%s", (options.pem ? ca->certificates : ca_text(*ca)).c_str());
  }
  return 0;
}

}  // namespace

void add_ca(CliCommand program) {
  const auto options = std::make_shared<CaCommand>();
  const auto add = [&](CliCommand parent, const char* name, const char* help, CaAction action) {
    const CliCommand command =
        parent.add(name, help, [options, action] { return run_ca(*options, action); });
    command.json(options->json);
    command.flag("--pem", options->pem, "Print the trusted CA certificates, for HTTPS clients");
    add_client(command, options->client);
    return command;
  };
  const CliCommand ca = add(program, "ca", "Show or rotate the cluster's own CA", show_ca);
  add(ca, "show", "Show it (the default subcommand)", show_ca);
  const CliCommand set = add(ca, "set", "Set the lifetime of certificates", set_ca);
  set.duration("--lifetime", options->settings.certificate_lifetime,
               "How long new certificates are valid", {.least = std::chrono::seconds(4)});
  set.duration("--grace", options->settings.renewal_grace,
               "How long after its expiry a certificate can be renewed",
               {.least = std::chrono::seconds(1)});
  add_change_options(set, options->change, false);
  const CliCommand rotate = add(ca, "rotate", "Replace the CA without downtime", rotate_ca);
  rotate.wait(options->wait, "Wait until the old CA is dropped");
  rotate.flag("--disconnect", options->rotation.disconnect,
              "Close all connections at the end, because the old key may be stolen");
  rotate.flag("--force", options->change.force,
              "Do not wait for agents; those with unmanaged certificates are locked out");
  add_change_options(rotate, options->change, false);
  add(ca, "import", "Let the cluster manage an existing CA", import_ca)
      .option("directory", options->directory, "Directory with ca.pem and ca.key")
      .required();
  ca.footer(
      "Examples:\n  cluster ca --pem > ca.pem\n  cluster ca set --lifetime 720h\n  cluster ca "
      "rotate --wait");
}

}  // namespace cluster::app

// `cluster secrets`: stores values that tasks get as environment variables or files. A value is
// never an argument, because other users of the machine can read those.
#include <termios.h>
#include <unistd.h>
#include <memory>

#include <algorithm>
#include <cstdio>
#include <iostream>

#include "base/task/secret_name.hpp"
#include "cli.hpp"
#include "client.hpp"
#include "input_file.hpp"
#include "listing.hpp"
#include "operator/lists/lists.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct SecretOptions {
  ConnectOptions client;
  std::string name;
  std::string file = "-";  // Has the value. "-": standard input.
  bool json = false;
};

// Reads one line from the terminal without showing it.
Result<std::string> ask_for_value(const std::string& name) {
  termios before{};
  ::tcgetattr(STDIN_FILENO, &before);
  termios hidden = before;
  hidden.c_lflag &= ~static_cast<tcflag_t>(ECHO);
  std::fprintf(stderr, "value of %s: ", name.c_str());
  ::tcsetattr(STDIN_FILENO, TCSAFLUSH, &hidden);
  std::string value;
  const bool is_read = !std::getline(std::cin, value).fail();
  ::tcsetattr(STDIN_FILENO, TCSAFLUSH, &before);
  std::fprintf(stderr, "\n");
  if (!is_read) return Error{Errc::cancelled, "no value was entered; nothing is stored"};
  return value;
}

Result<std::string> read_value(const SecretOptions& options) {
  if (options.file == "-" && ::isatty(STDIN_FILENO) == 1) return ask_for_value(options.name);
  auto value = read_bytes(options.file);
  if (value && value->ends_with('\n')) {
    complain("the value ends with a line break, which is part of it; `printf` writes none");
  }
  if (value && has_byte_order_mark(*value)) {
    complain("the value begins with a byte-order mark, which is part of it; save it without one");
  }
  return value;
}

// Returns the ids of the living jobs whose tasks get this secret: "web.3, sums-1f0c9a3b".
std::string users_of(CliClient& client, const std::string& secret) {
  const auto jobs = client.ask<wire::JobRows>(wire::GetJobs{});
  if (!jobs) return {};
  std::string users;
  for (const JobRecord& job : jobs->jobs) {
    if (is_terminal(job.state)) continue;
    const auto whole = client.ask<wire::JobAnswer>(wire::GetJob{.job = job.spec.id});
    if (!whole) continue;
    const bool is_user = std::ranges::any_of(whole->job.spec.stages, [&](const StageSpec& stage) {
      const auto& secrets = stage.settings.secrets;
      return std::ranges::find(secrets, secret, &SecretUse::name) != secrets.end();
    });
    if (is_user) users += (users.empty() ? "" : ", ") + job.spec.id.value();
  }
  return users;
}

int cmd_set_secret(const SecretOptions& options) {
  const std::string problem = rules::problem_of_secret_name("the secret's name", options.name);
  if (!problem.empty()) return fail(Error{Errc::invalid_argument, problem});
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  if (auto checked = check_privacy((*client)->found(), "the value"); !checked)
    return fail(checked.error());
  auto value = read_value(options);
  if (!value) return fail(value.error());
  const std::size_t size = value->size();
  auto done = ask_when_able<wire::Done>(
      **client, wire::SetSecretRequest{options.name, Bytes(*std::move(value))});
  if (!done) return fail(done.error());
  std::printf("secret %s is stored (%s)\n", options.name.c_str(), count_of(size, "byte").c_str());
  return 0;
}

int cmd_secrets(const SecretOptions& options) {
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  auto secrets = (*client)->ask<wire::SecretRows>(wire::GetSecrets{});
  if (!secrets) return fail(secrets.error());
  Listing(operators::list_of(*secrets, wall_now())).print(options.json);
  return 0;
}

int cmd_remove_secret(const SecretOptions& options) {
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  auto done = (*client)->ask<wire::Done>(wire::RemoveSecretRequest{options.name});
  if (!done) return fail(done.error());
  std::printf("secret %s is removed; running tasks keep its value\n", options.name.c_str());
  if (const std::string users = users_of(**client, options.name); !users.empty()) {
    complain(users + " cannot start again without it");
  }
  return 0;
}

int cmd_reseal_secrets(const SecretOptions& options) {
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  auto secrets = (*client)->ask<wire::SecretRows>(wire::GetSecrets{});
  if (!secrets) return fail(secrets.error());
  for (const SecretRecord& secret : secrets->rows) {
    auto done = (*client)->ask<wire::Done>(wire::ResealSecretRequest{secret.name});
    // It may have been removed since the list was made.
    if (!done && done.error().code != Errc::not_found) return fail(done.error());
  }
  std::printf("%s encrypted with the newest key\n", (count_of(secrets->rows.size(), "secret") +
                                                     (secrets->rows.size() == 1 ? " is" : " are"))
                                                        .c_str());
  return 0;
}

}  // namespace

void add_secrets(CliCommand program) {
  const auto options = std::make_shared<SecretOptions>();
  const auto list = [options] { return cmd_secrets(*options); };
  const CliCommand secrets = program.add("secrets", "Store passwords and keys for tasks", list);
  const CliCommand set = secrets.add("set", "Store a secret, or replace its value",
                                     [options] { return cmd_set_secret(*options); });
  const CliCommand remove = secrets.add("remove", "Remove a secret; running tasks keep its value",
                                        [options] { return cmd_remove_secret(*options); });
  for (const CliCommand& command : {set, remove}) {
    command.option("name", options->name, "The secret's name").not_empty().required();
  }
  set.option("--file", options->file, "A file with the value; default: standard input");
  set.explain_extra_argument(
      "; the value comes from standard input or --file, so that it does not stay in the shell's "
      "history");
  const CliCommand reseal =
      secrets.add("reseal", "Encrypt all secrets again, after the masters got a new key",
                  [options] { return cmd_reseal_secrets(*options); });
  const CliCommand again = secrets.add("list", "List secrets without values", list);
  for (const CliCommand& command : {secrets, again}) {
    command.flag("--json", options->json, "An array of objects instead of a table");
  }
  for (const CliCommand& command : {secrets, set, remove, reseal, again}) {
    add_client(command, options->client);  // Accepts these options before and after the subcommand.
  }
  secrets.footer(
      "Examples:\n"
      "  cluster secrets set web/db-password              # asks for the value\n"
      "  cluster secrets set web/tls-key --file key.pem\n"
      "  printf %s \"$TOKEN\" | cluster secrets set token\n"
      "  cluster secrets list\n"
      "  cluster secrets remove token\n\n"
      "Tasks name the secrets that they use. Nothing shows a value after it was stored.");
}

}  // namespace cluster::app

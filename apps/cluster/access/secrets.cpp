// `cluster secrets`: stores values that tasks get as environment variables or files. A value is
// never an argument, because other users of the machine can read those.
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <termios.h>
#include <unistd.h>
#include <memory>

#include <cstdio>
#include <iostream>

#include "cli.hpp"
#include "client.hpp"
#include "cluster/client/listings.hpp"
#include "input_file.hpp"
#include "listing.hpp"
#include "operating/change_output.hpp"
#include "show.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct SecretOptions {
  ConnectOptions client;
  ChangeOptions change;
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

int cmd_set_secret(const SecretOptions& options) {
  // Both checks come before the user types the value.
  if (auto valid = check_secret_name(options.name); !valid) return fail(valid.error());
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  if (auto checked = check_privacy((*client)->found(), "the value"); !checked)
    return fail(checked.error());
  auto value = read_value(options);
  if (!value) return fail(value.error());
  const auto secret =
      (*client)->secret_api().set(options.name, Bytes(*std::move(value)), options.change).get();
  if (!secret) return fail(secret.error());
  if (options.json) return print_changed_row(list_of(std::vector{*secret}, wall_now()));
  std::printf("secret %s is stored (%s)\n", options.name.c_str(),
              count_of(secret->size, "byte").c_str());
  return 0;
}

int cmd_secrets(const SecretOptions& options) {
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  const auto secrets = (*client)->secret_api().list().get();
  if (!secrets) return fail(secrets.error());
  print(list_of(*secrets, wall_now()), options.json);
  return 0;
}

int cmd_remove_secret(const SecretOptions& options) {
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  const auto done = (*client)->secret_api().remove(options.name, options.change).get();
  if (!done) return fail(done.error());
  if (const auto users = (*client)->secret_api().jobs_using(options.name).get();
      users && !users->empty()) {
    complain(fmt::format("{} cannot start again without it", fmt::join(*users, ", ")));
  }
  if (options.json) return print_removed_name(options.name);
  std::printf("secret %s is removed; running tasks keep its value\n", options.name.c_str());
  return 0;
}

int cmd_reseal_secrets(const SecretOptions& options) {
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  const auto secrets = (*client)->secret_api().reseal().get();
  if (!secrets) return fail(secrets.error());
  if (options.json) {
    print(list_of(*secrets, wall_now()), true);
    return 0;
  }
  std::printf("%s %s encrypted with the newest key\n", count_of(secrets->size(), "secret").c_str(),
              secrets->size() == 1 ? "is" : "are");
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
    add_change_options(command, options->change);
  }
  set.option("--file", options->file, "A file with the value; default: standard input");
  set.explain_extra_argument(
      "; the value comes from standard input or --file, so that it does not stay in the shell's "
      "history");
  const CliCommand reseal = secrets.add("reseal", "Re-encrypt all secrets after a key rotation",
                                        [options] { return cmd_reseal_secrets(*options); });
  const CliCommand again = secrets.add("list", "List secrets without values", list);
  add_show(secrets, {.noun = "secret", .keys = {"name"}, .is_in_project = true},
           [](const Client& client, const std::string&) {
             return json_of_list(client.secret_api().list().get());
           });
  for (const CliCommand& command : {secrets, set, remove, reseal, again}) {
    command.json(options->json);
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

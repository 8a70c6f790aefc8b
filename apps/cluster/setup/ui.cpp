// `cluster ui`: opens the web UI in a browser, logged in.
#include <memory>

#include "client.hpp"
#include "json.hpp"
#include "local/cluster_starter.hpp"
#include "system.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct UiCommand {
  ConnectOptions client;
  LoginLinkOptions link;
  bool only_prints = false;
  bool json = false;
};

// Returns the program that opens a URL, or "" in a session without a display.
std::string browser_program() {
  const std::string chosen = environment_variable("BROWSER");
  if (!chosen.empty()) return chosen.substr(0, chosen.find(':'));
  const bool has_display =
      !environment_variable("DISPLAY").empty() || !environment_variable("WAYLAND_DISPLAY").empty();
  return has_display ? "xdg-open" : "";
}

int cmd_ui(const UiCommand& options) {
  const auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  const auto link = (*client)->access_api().create_login_link(options.link).get();
  if (!link) return fail(link.error());
  if (options.json) {
    print_json({{"url", link->url}, {"principal", link->principal}});
    return 0;
  }
  say(for_terminal(link->url));
  const std::string browser = browser_program();
  const bool is_web_page = link->url.starts_with("https://") || link->url.starts_with("http://");
  if (options.only_prints || browser.empty() || !is_web_page) return 0;
  if (!run_tool({browser, link->url})) complain(browser + " failed; open the link yourself");
  return 0;
}

}  // namespace

void add_ui(CliCommand program) {
  const auto options = std::make_shared<UiCommand>();
  const CliCommand command = program.add("ui", "Open the web UI in a browser, logged in",
                                         [options] { return cmd_ui(*options); });
  command.flag("--print", options->only_prints, "Only print the link");
  command.option("--user", options->link.principal, "Log in as this user; default: yourself");
  command.json(options->json);
  add_client(command, options->client);
  command.footer(
      "Examples:\n  cluster ui\n  sudo cluster ui --print --user admin     # on a master\n\n"
      "The link works once, within five minutes. On a computer that others use, prefer --print: "
      "they\n"
      "can see the arguments of a browser. `cluster ca --pem` prints the CA for the browser to "
      "trust.");
}

}  // namespace cluster::app

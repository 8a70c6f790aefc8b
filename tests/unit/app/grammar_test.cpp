// Walks all commands, and checks that they share one grammar and that shells can complete it.
#include <algorithm>
#include <map>
#include <set>
#include <sstream>

#include "cli.hpp"
#include "completion/candidates.hpp"
#include "node/gateway/option_names.hpp"
#include "tests/catch.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

using CommandsByPath = std::map<std::string, const CommandInfo*>;

const CommandInfo& whole_program() {
  static const CommandInfo program = describe_program();
  return program;
}

CommandsByPath all_commands(const CommandInfo& parent = whole_program(),
                            const std::string& path = "") {
  CommandsByPath all;
  for (const CommandInfo& command : parent.commands) {
    all[path + command.name] = &command;
    all.merge(all_commands(command, path + command.name + " "));
  }
  return all;
}

std::set<std::string> option_names(const CommandInfo& command) {
  std::set<std::string> names;
  for (const OptionInfo& option : command.options) names.insert(option.names.back());
  return names;
}

Candidates completing(const std::string& line) {
  return candidates_for(whole_program(), "cluster " + line);
}

TEST_CASE("every kind of object can be listed, shown and removed", "[app][grammar]") {
  // Every other plural is a kind. These are parts of other objects, or no objects of a cluster.
  const std::set<std::string> others{"apis",      "certs",  "dns",    "events",  "ingress",
                                     "instances", "limits", "logs",   "metrics", "migrations",
                                     "outputs",   "routes", "status", "versions"};
  std::size_t kinds = 0;
  for (const auto& [path, command] : all_commands()) {
    const bool is_plural =
        path.ends_with('s') && (path.find(' ') == path.npos || path.starts_with("kv "));
    if (path != "quota" && path != "context" && (!is_plural || others.contains(path))) continue;
    INFO(path);
    ++kinds;
    const CommandInfo* list = command->command("list");
    const CommandInfo* remove = command->command("remove");
    CHECK_FALSE(command->is_group);
    CHECK((path.starts_with("kv ") || command->command("show") != nullptr));
    CHECK((list != nullptr && list->option("--json") != nullptr));
    CHECK((remove != nullptr && !remove->arguments.empty() && remove->arguments[0].is_required));
  }
  CHECK(kinds >= 17);
}

TEST_CASE("every query and change has --json and the options that find a cluster",
          "[app][grammar]") {
  // These pass on the output of other programs, or are daemons.
  const std::set<std::string> raw{"apis proxy", "attach",  "cp",   "dns",  "elect",
                                  "exec",       "ingress", "lock", "logs", "run"};
  for (const auto& [path, command] : all_commands()) {
    if (command->option("--socket") == nullptr) continue;
    INFO(path);
    const OptionInfo* json = command->option("--json");
    CHECK((raw.contains(path) || (json != nullptr && !json->takes_value)));
    const auto names = option_names(*command);
    for (const char* name : {"--masters", "--dir", "--timeout", "--token", "--context"})
      CHECK(names.contains(name));
    if (names.contains("--expect-revision")) CHECK(names.contains("--idempotency-key"));
  }
}

// CLI11 2.4 throws on these while the program starts. Debian 12's version accepts them.
TEST_CASE("no other option is named like an argument of its command or of the parent",
          "[app][grammar]") {
  for (const auto& [path, command] : all_commands()) {
    for (const OptionInfo& argument : command->arguments) {
      const std::string option = "--" + argument.names.front();
      INFO(path << ": " << option);
      const OptionInfo* namesake = command->option(option);
      // "job,--job" is one option with both names.
      CHECK((namesake == nullptr || namesake->help == argument.help));
      for (const CommandInfo& inner : command->commands) {
        INFO(inner.name);
        // `add_kind` avoids the conflict for its `list`.
        CHECK((inner.option(option) == nullptr || (inner.name == "list" && namesake != nullptr)));
      }
    }
  }
}

TEST_CASE("every change that takes time has the same --wait", "[app][grammar]") {
  const CommandsByPath all = all_commands();
  for (const auto& [path, command] : all) {
    INFO(path);
    if (const OptionInfo* wait = command->option("--wait")) CHECK(wait->is_shared_wait);
  }
  for (const char* path :
       {"submit", "deploy", "scale", "rollback", "restart", "promote", "retry", "kill",
        "jobs remove", "services remove", "tasks remove", "schedules run", "agents drain",
        "members promote", "volumes move", "volumes grow"}) {
    INFO(path);
    CHECK(all.at(path)->option("--wait") != nullptr);
  }
}

TEST_CASE("the option --wait needs no duration, and a mistyped one does not become an argument",
          "[app][grammar]") {
  const auto is_unlimited = [](const std::string& line) {
    std::istringstream text(line);
    std::vector<std::string> words;
    for (std::string word; text >> word;) words.push_back(word);
    make_explicit(whole_program(), words);
    return std::ranges::count(words, "--wait=" + to_text(DurationLimits{}.most)) == 1;
  };
  for (const char* line :
       {"status --wait", "status --wait -m a:1", "agents --dir d drain --wait a1",
        "agents drain a1 --wait --json", "lock --wait name -- true"}) {
    INFO(line);
    CHECK(is_unlimited(line));
  }
  for (const char* line :
       {"status --wait 5s", "status --wait soon", "agents drain --wait 5m a1",
        "agents drain a1 --wait 5", "lock --wait 5 name -- true", "lock name --wait 5 -- true",
        "lock name -- true --wait", "deploy --wait"}) {
    INFO(line);
    CHECK_FALSE(is_unlimited(line));
  }
}

TEST_CASE("the options of a command end at the name of its program", "[app][grammar]") {
  for (const std::string expected :
       {"run -- head -n 3", "run -n 2 -it -ie A=1 -n3 --mem=5 -- ls -d -- x",
        "exec web -i -- ls -t", "lock --ttl 5s name --wait 1m -- make --wait",
        "elect name -- ./a --value 1", "mpirun --option x -- ./a --option y",
        "volumes --json backup db - -- pg_dump --force",
        "volumes restore db /srv --at 1 -- psql --json"}) {
    std::istringstream text(expected);
    std::vector<std::string> whole;
    for (std::string word; text >> word;) whole.push_back(word);
    std::vector<std::string> words = whole;
    words.erase(std::ranges::find(words, "--"));

    make_explicit(whole_program(), words);
    CHECK(words == whole);
    make_explicit(whole_program(), words);
    CHECK(words == whole);
  }
}

TEST_CASE("every command and option is offered to shells", "[app][grammar]") {
  for (const auto& [path, command] : all_commands()) {
    INFO(path);
    CHECK(completing(path).words.contains(command->name));
    const Candidates offered = completing(path + " --");
    for (const std::string& name : option_names(*command)) CHECK(offered.words.contains(name));
  }
}

TEST_CASE("arguments complete the objects that they name", "[app][grammar]") {
  const std::map<std::string, Names> expected{{"scale ", Names::services},
                                              {"scale --wait w", Names::services},
                                              {"services remove ", Names::services},
                                              {"kill ", Names::services},
                                              {"why ", Names::services},
                                              {"logs ", Names::services},
                                              {"logs w", Names::tasks},
                                              {"exec ", Names::tasks},
                                              {"tasks remove ", Names::tasks},
                                              {"tasks --job ", Names::jobs},
                                              {"tasks --job=w", Names::jobs},
                                              {"jobs remove ", Names::jobs},
                                              {"job ", Names::jobs},
                                              {"schedules remove ", Names::schedules},
                                              {"agents drain --wait 5m ", Names::agents},
                                              {"agents remove ", Names::agents},
                                              {"frameworks remove ", Names::frameworks},
                                              {"quota remove ", Names::roles},
                                              {"roles remove ", Names::roles},
                                              {"reservations remove ", Names::reservations},
                                              {"secrets remove ", Names::secrets},
                                              {"tokens remove ", Names::tokens},
                                              {"volumes remove ", Names::volumes},
                                              {"members remove ", Names::members},
                                              {"deploy ", Names::files},
                                              {"jobs --token ", Names::files},
                                              {"up --dir ", Names::directories}};
  for (const auto& [line, names] : expected) {
    INFO(line);
    CHECK(std::ranges::count(completing(line).names, names) == 1);
  }
  CHECK(completing("scale web ").names.empty());
  CHECK(completing("up --agents ").names.empty());
  CHECK(completing("up --log-level=w").words.contains("warning"));
  CHECK(completing("help sca").words.contains("scale"));
  CHECK(completing("run -- ls --").words.empty());
}

TEST_CASE("the HTTP API knows the option names of all commands", "[app][grammar]") {
  std::set<std::string> missing;
  for (const auto& [path, command] : all_commands()) {
    for (const OptionInfo& option : command->options) {
      for (const std::string& name : option.names) {
        if (name.starts_with("--") && !gateway::is_option_name(name.substr(2)))
          missing.insert(name);
      }
    }
  }
  INFO("add these to src/node/gateway/option_names.cpp");
  CHECK(missing == std::set<std::string>());
}

TEST_CASE("values and arguments arrive as they are written", "[app][grammar]") {
  using Words = std::vector<std::string>;
  const Words values{"[0-9]", "[]",  "[a,b]",  R"(["a","b"])", "[[aabb]]", "[[]]",
                     "[::1]", "[,]", "{}",     "%%",           "++",       "",
                     "'a'",   "a,b", "a]\x1f", "\x1f",         "[ -d / ]"};
  for (const std::string& value : values) {
    CAPTURE(value);
    std::string text, argument;
    std::optional<std::string> optional;
    Words list, pair, repeated, rest;
    bool flag = false;
    const auto describe = [&](CliCommand command) {
      command.option("--text", text, "");
      command.option("--optional", optional, "");
      command.option("--list", list, "");
      command.option("--pair", pair, "").count(2, 2);
      command.each(
          "-e", [&](const std::string& one) { repeated.push_back(one); }, "");
      command.flag("--flag", flag, "");
      command.option("argument", argument, "");
      command.option("rest", rest, "");
    };

    const auto parsed = parse_options(
        {"--text=" + value, "--optional", value, "--list", value, value, "--pair", "{}", value,
         "-e", value, "--flag=", value, "--", value, "--a=", "--", value},
        describe);

    REQUIRE(parsed);
    CHECK(text == value);
    CHECK(optional == value);
    CHECK(list == Words{value, value});
    CHECK(pair == Words{"{}", value});
    CHECK(repeated == Words{value});
    CHECK(flag);
    CHECK(argument == value);
    CHECK(rest == Words{value, "--a=", "--", value});
  }
}

TEST_CASE("checks and errors have a value as it is written", "[app][grammar]") {
  std::string text;
  std::uint32_t number = 0;
  const auto problem_of = [&](std::vector<std::string> words) {
    const auto parsed = parse_options(std::move(words), [&](CliCommand command) {
      command.option("-t,--text", text, "").not_empty().one_of({"[a]"});
      command.number("--number", number, "");
    });
    return parsed ? "" : parsed.error().context;
  };

  CHECK(problem_of({"-t[a]"}).empty());
  CHECK(text == "[a]");
  CHECK_THAT(problem_of({"--text=", "--number=1"}), Catch::Contains("is empty"));
  CHECK_THAT(problem_of({"--number", "[1]"}), Catch::Contains("'[1]'"));
  CHECK_THAT(problem_of({"[b]"}), Catch::EndsWith("[b]"));
}

TEST_CASE("completion reads quotes, wherever the line is cut", "[app][grammar]") {
  const std::string line = R"(services --dir 'a b'/"c'"\ d -m x:1 --token=t remove "we)";

  const Candidates found = completing(line);

  CHECK(found.prefix == "we");
  CHECK(found.given == std::map<std::string, std::string>{
                           {"--dir", "a b/c' d"}, {"--masters", "x:1"}, {"--token", "t"}});
  for (std::size_t size = 0; size < line.size(); ++size)
    CHECK(completing(line.substr(0, size)).prefix.size() <= size);
}

}  // namespace
}  // namespace cluster::app

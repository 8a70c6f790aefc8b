#include "cli.hpp"

#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "cli_node.hpp"
#include "text.hpp"

namespace cluster::app {

namespace {

// Replaces the text of a value by what `parse` makes of it, or refuses it with the parser's words.
template <class Parse>
CliOption parsed_by(CliNode* node, CLI::Option* option, const char* type, Parse parse) {
  option->transform(CLI::Validator(
      [parse](std::string& text) {
        auto value = parse(text);
        if (!value) return value.error().context;
        text = *std::move(value);
        return std::string();
      },
      ""));
  option->type_name(type);
  return CliOption(node, option);
}

template <class Number>
Result<std::string> as_text(const Result<Number>& number) {
  if (!number) return number.error();
  if constexpr (std::is_same_v<Number, Scalar>) {
    return number->to_string();
  } else {
    return std::to_string(*number);
  }
}

// Like every flag, it also accepts the words for true and false. CLI11 passes "true" for no value.
Result<WaitOption> parse_wait(const std::string& text) {
  const auto is_among = [word = lower_case(text)](std::initializer_list<std::string_view> words) {
    return std::ranges::find(words, word) != words.end();
  };
  if (is_among({"true", "on", "yes", "enable", "t", "y", "+", "1"}))
    return WaitOption{.is_given = true};
  if (is_among({"false", "off", "no", "disable", "f", "n", "-"})) return WaitOption{};
  const auto limit = parse_duration(text);
  if (!limit) return limit.error();
  return WaitOption{.is_given = *limit > Duration{},
                    .limit = std::min(*limit, DurationLimits{}.most)};
}

// CLI11 has no setting that turns its own notations off: it reads "[a,b]" as a list, drops "++",
// and gives `--name=` the next word. So such words pass through it with this mark at their end.
constexpr char literal_mark = '\x1f';

std::string marked(std::string word) {
  const bool has_empty_value = word.starts_with("--") && word.find('=') == word.size() - 1;
  if (word.ends_with(']') || word == "++" || has_empty_value || word.ends_with(literal_mark))
    word += literal_mark;
  return word;
}

std::string unmarked(std::string word) {
  if (word.ends_with(literal_mark)) word.pop_back();
  return word;
}

// Each option removes the mark before it checks or converts a value.
void remove_marks_in(CLI::App& command) {
  for (CLI::Option* option : command.get_options()) {
    const bool is_flag = option->get_items_expected_max() == 0;
    option->transform([is_flag](std::string value) {
      value = unmarked(std::move(value));
      return is_flag && value.empty() ? "true" : value;
    });
  }
  for (CLI::App* inner : command.get_subcommands([](CLI::App*) { return true; }))
    remove_marks_in(*inner);
}

// From version 2.2 on, CLI11 has a notation for lists that begin with "{}". Its conversion is
// therefore not used.
CLI::Option* add_list(CLI::App& command, const std::string& name,
                      std::function<void(const std::vector<std::string>&)> take,
                      const std::string& help) {
  const auto self = std::make_shared<CLI::Option*>();
  *self = command.add_option_function<std::vector<std::string>>(
      name, [self, take = std::move(take)](const auto&) { take((*self)->results()); }, help);
  return *self;
}

}  // namespace

void CliNode::parse_literally(std::vector<std::string> words) {
  for (std::string& word : words) word = marked(std::move(word));
  if (std::ranges::any_of(words, [](const auto& word) { return word.ends_with(literal_mark); }))
    remove_marks_in(*this);
  std::ranges::reverse(words);  // CLI11 takes the last one first.
  parse(std::move(words));
}

std::vector<std::string> CliNode::unused_words() const {
  std::vector<std::string> words = remaining(true);
  for (std::string& word : words) word = unmarked(std::move(word));
  return words;
}

void CliNode::copy_values(const CLI::Option& from, CLI::Option& to) {
  for (const std::string& value : from.results()) {
    // Only a value that has come with a mark needs one again.
    const bool needs_mark = value.ends_with(']') || value.ends_with(literal_mark);
    to.add_result(needs_mark ? value + literal_mark : value);
  }
  to.run_callback();
}

CliOption CliOption::required() const { return CliOption(node_, option_->required()); }
CliOption CliOption::needs(CliOption other) const {
  return CliOption(node_, option_->needs(other.option_));
}
CliOption CliOption::excludes(CliOption other) const {
  return CliOption(node_, option_->excludes(other.option_));
}
CliOption CliOption::not_empty() const {
  return CliOption(node_, option_->check([](const std::string& text) {
    return text.empty() ? std::string("the name is empty; is a variable of a script not set?")
                        : std::string();
  }));
}
CliOption CliOption::check(const std::function<std::string(const std::string&)>& problem_of) const {
  return CliOption(node_, option_->check(problem_of));
}
CliOption CliOption::assignment() const {
  const auto problem_of = [](const std::string& text) {
    const std::size_t equals = text.find('=');
    const bool is_right = equals != std::string::npos && equals > 0;
    return is_right ? std::string() : "'" + text + "' is not NAME=VALUE";
  };
  return CliOption(node_, option_->check(problem_of, "NAME=VALUE"));
}
CliOption CliOption::one_of(const std::vector<std::string>& values) const {
  node_->notes[option_].choices = values;
  return CliOption(node_, option_->check(CLI::IsMember(values)));
}
CliOption CliOption::count(int least, int most) const {
  return CliOption(node_, option_->expected(least, most));
}
CliOption CliOption::one_at_a_time() const {
  return CliOption(node_, option_->allow_extra_args(false));
}
CliOption CliOption::completes(std::vector<Names> names) const {
  node_->notes[option_].completes = std::move(names);
  return *this;
}
CliOption CliOption::suggests(std::vector<std::string> values) const {
  node_->notes[option_].choices = std::move(values);
  return *this;
}
CliOption CliOption::shows_default() const {
  return CliOption(node_, option_->capture_default_str());
}
CliOption CliOption::shows_default(const std::string& text) const {
  return CliOption(node_, option_->default_str(text));
}
CliOption CliOption::shows_type(const std::string& name) const {
  return CliOption(node_, option_->type_name(name));
}
CliOption CliOption::under(const std::string& heading) const {
  return CliOption(node_, option_->group(heading));
}

CliCommand CliCommand::add(const std::string& name, const std::string& help,
                           std::function<int()> run) const {
  auto command = std::make_shared<CliNode>(help, name, node_);
  if (!run) command->require_subcommand(1);
  command->run = std::move(run);
  node_->add_subcommand(command);
  return CliCommand(command.get());
}
CliCommand CliCommand::add_kind(const std::string& name, const std::string& help,
                                const std::function<int()>& run,
                                const std::function<void(CliCommand)>& describe) const {
  const CliCommand kind = add(name, help, run);
  // In this order, because CLI11 2.4 refuses a new option that is named like an argument of the
  // parent, as in `tasks [job]` and `tasks list --job`.
  describe(kind.add("list", "List them (the default subcommand)", run));
  describe(kind);
  return kind;
}
CliCommand CliCommand::command(const std::string& name) const {
  return CliCommand(static_cast<CliNode*>(node_->get_subcommand(name)));
}
std::string CliCommand::path() const {
  std::string words;
  for (const CLI::App* at = node_; at->get_parent() != nullptr; at = at->get_parent())
    words.insert(0, at->get_name() + (words.empty() ? "" : " "));
  return words;
}
std::string CliCommand::given(const std::string& name) const {
  const CLI::Option* option = node_->get_option_no_throw(name);
  return option == nullptr || option->results().empty() ? "" : option->results().back();
}
void CliCommand::before_run(std::function<std::string()> prepare) const {
  node_->prepare = std::move(prepare);
}
void CliCommand::footer(const std::string& text) const { node_->footer(text); }
void CliCommand::explain_extra_argument(const std::string& text) const {
  node_->about_extra_argument = text;
}
void CliCommand::ignore_arguments() const { node_->allow_extras(); }
void CliCommand::one_value_at_a_time() const {
  for (CLI::Option* option : node_->get_options()) option->allow_extra_args(false);
}
void CliCommand::group(const std::string& heading, bool names_only) const {
  node_->group(heading);  // Commands inherit it.
  if (names_only) node_->names_only.insert(heading);
}

template <class Text>
CliOption CliCommand::option(const std::string& name, Text& value, const std::string& help) const {
  if constexpr (std::is_same_v<Text, std::vector<std::string>>) {
    const auto store = [&value](const Text& given) { value = given; };
    return CliOption(node_, add_list(*node_, name, store, help));
  } else {
    return CliOption(node_, node_->add_option(name, value, help));
  }
}

template <class Number>
CliOption CliCommand::number(const std::string& name, Number& value, const std::string& help,
                             std::uint64_t least, std::uint64_t most) const {
  return parsed_by(node_, node_->add_option(name, value, help), "NUMBER",
                   [least, most](const std::string& text) {
                     return as_text(parse_whole_number(text, least, most));
                   });
}

template <class Amount>
CliOption CliCommand::amount(const std::string& name, Amount& value, const std::string& help,
                             Scalar least, Scalar most) const {
  return parsed_by(
      node_, node_->add_option(name, value, help), "NUMBER",
      [least, most](const std::string& text) { return as_text(parse_amount(text, least, most)); });
}

CliOption CliCommand::space(const std::string& name, double& value, const std::string& help,
                            Scalar least) const {
  return parsed_by(node_, node_->add_option(name, value, help), "SIZE",
                   [least](const std::string& text) { return as_text(parse_space(text, least)); });
}

CliOption CliCommand::size(const std::string& name, std::uint64_t& value,
                           const std::string& help) const {
  return parsed_by(node_, node_->add_option(name, value, help), "SIZE",
                   [](const std::string& text) { return as_text(parse_size(text)); });
}

CliOption CliCommand::duration(const std::string& name, Duration& value, const std::string& help,
                               const DurationLimits& limits) const {
  const auto parse = [limits](const std::string& text) -> Result<Duration> {
    const auto time = limits.takes_time ? parse_utc_time(text) : std::nullopt;
    if (!time) return parse_duration(text);
    const Duration age = wall_now() - *time;
    if (age > Duration{}) return std::min(age, limits.most);
    return Error{Errc::invalid_argument,
                 "'" + text + "' is in the future; times without an offset are UTC"};
  };
  const auto problem_of = [limits, parse](const std::string& text) -> std::string {
    const auto duration = parse(text);
    if (!duration) return duration.error().context;
    const bool is_zero = *duration == Duration{} && limits.takes_zero;
    if (is_zero || (*duration >= limits.least && *duration <= limits.most)) return "";
    return fmt::format(
        "'{}' is too {}; it is {}from {} to {}", text, *duration < limits.least ? "short" : "long",
        limits.takes_zero ? "0s or " : "", to_text(limits.least), to_text(limits.most));
  };
  const auto store = [&value, parse](const std::string& text) { value = *parse(text); };
  return CliOption(node_, node_->add_option_function<std::string>(name, store, help)
                              ->check(problem_of)
                              ->type_name("DURATION")
                              ->default_str(to_text(value)));
}

CliOption CliCommand::each(const std::string& name, std::function<void(const std::string&)> take,
                           const std::string& help) const {
  const auto take_all = [take = std::move(take)](const std::vector<std::string>& values) {
    std::ranges::for_each(values, take);
  };
  return CliOption(node_, add_list(*node_, name, take_all, help)->take_all()).one_at_a_time();
}

CliOption CliCommand::flag(const std::string& name, bool& value, const std::string& help) const {
  return CliOption(node_, node_->add_flag(name, value, help));
}

CliOption CliCommand::json(bool& value) const {
  return flag("--json", value, "Print JSON instead of text");
}

CliOption CliCommand::wait(WaitOption& value, const std::string& help) const {
  const std::string description = help + "; --wait=DURATION fails after that time";
  CLI::Option* option =
      node_->add_flag("--wait", description)->check([&value](const std::string& text) {
        const auto parsed = parse_wait(text);
        if (!parsed) return parsed.error().context;
        value = *parsed;
        return std::string();
      });
  node_->notes[option].is_shared_wait = true;
  return CliOption(node_, option);
}

CliOption CliCommand::wait(Duration& limit, const std::string& help) const {
  const CliOption option = duration("--wait", limit, help + "; without a duration: no limit");
  node_->notes[node_->get_option("--wait")].is_shared_wait = true;
  return option;
}

void CliCommand::note_given(std::vector<std::string>& names) const {
  node_->final_callback([node = node_, &names] {
    for (const CLI::Option* option : node->get_options()) {
      if (option->count() > 0) names.push_back(option->get_name());
    }
  });
}

void CliCommand::note_words(std::vector<std::string>& words) const {
  node_->final_callback([options = node_->get_options(), &words] {
    for (const CLI::Option* option : options) {
      for (const std::string& value : option->results())
        words.push_back(option->get_name() + "=" + value);
    }
  });
}

Result<void> parse_options(std::vector<std::string> words,
                           const std::function<void(CliCommand)>& describe) {
  CliNode node("", "");
  describe(CliCommand(&node));
  try {
    node.parse_literally(std::move(words));
  } catch (const CLI::ParseError& error) {
    std::string problem = error.what();
    std::erase(problem, literal_mark);
    return Error{Errc::invalid_argument, std::move(problem)};
  }
  return {};
}

// The types of values that options can have.
template CliOption CliCommand::option(const std::string&, std::string&, const std::string&) const;
template CliOption CliCommand::option(const std::string&, std::optional<std::string>&,
                                      const std::string&) const;
template CliOption CliCommand::option(const std::string&, std::vector<std::string>&,
                                      const std::string&) const;
template CliOption CliCommand::number(const std::string&, std::uint16_t&, const std::string&,
                                      std::uint64_t, std::uint64_t) const;
template CliOption CliCommand::number(const std::string&, std::uint32_t&, const std::string&,
                                      std::uint64_t, std::uint64_t) const;
template CliOption CliCommand::number(const std::string&, std::uint64_t&, const std::string&,
                                      std::uint64_t, std::uint64_t) const;
template CliOption CliCommand::number(const std::string&, std::optional<std::uint32_t>&,
                                      const std::string&, std::uint64_t, std::uint64_t) const;
template CliOption CliCommand::number(const std::string&, std::optional<std::uint64_t>&,
                                      const std::string&, std::uint64_t, std::uint64_t) const;
template CliOption CliCommand::number(const std::string&, std::vector<std::uint64_t>&,
                                      const std::string&, std::uint64_t, std::uint64_t) const;
template CliOption CliCommand::amount(const std::string&, double&, const std::string&, Scalar,
                                      Scalar) const;
template CliOption CliCommand::amount(const std::string&, std::optional<double>&,
                                      const std::string&, Scalar, Scalar) const;

}  // namespace cluster::app

// Crontabs. Each line becomes a batch with a schedule, which runs the same command on any agent.
//
// The file is first read into a document with a list of lines, so that remarks can name them.
#include <algorithm>
#include <array>
#include <cctype>
#include <utility>

#include "adapters/import/formats.hpp"
#include "api/calendar/time_zone.hpp"
#include "api/model/cron.hpp"

namespace cluster::importing {
namespace {

constexpr std::string_view cron_spaces = " \t\r";

// Removes the next word from the text and returns it.
std::string_view take_word(std::string_view& text) {
  text.remove_prefix(std::min(text.find_first_not_of(cron_spaces), text.size()));
  const std::string_view word = text.substr(0, text.find_first_of(cron_spaces));
  text.remove_prefix(word.size());
  text.remove_prefix(std::min(text.find_first_not_of(cron_spaces), text.size()));
  return word;
}

struct CronLine {
  std::string times{};  // Empty: it sets the variable `name` to `text`.
  std::string name{};
  std::string text{};
};

// `words` are separated by spaces.
bool is_among(std::string_view word, std::string_view words) {
  while (!words.empty()) {
    if (take_word(words) == word) return true;
  }
  return false;
}

bool is_time_field(std::string_view word) {
  if (word.empty() || word.starts_with('/') || word.starts_with('-')) return false;
  return word.find_first_not_of("0123456789*?,-/") == word.npos ||
         parse_cron("0 0 * * " + std::string(word)).has_value();
}

Result<CronLine> read_cron_line(std::string_view line) {
  const std::size_t equals = line.find('=');
  const std::string_view before = line.substr(0, equals);
  const auto is_of_name = [](char c) {
    return std::isalnum(static_cast<unsigned char>(c)) != 0 || c == '_';
  };
  std::string_view rest = before;
  const std::string_view name = take_word(rest);
  if (equals != line.npos && rest.empty() && !name.empty() &&
      std::ranges::all_of(name, is_of_name)) {
    std::string_view value = line.substr(equals + 1);
    value.remove_prefix(std::min(value.find_first_not_of(cron_spaces), value.size()));
    value = value.substr(0, value.find_last_not_of(cron_spaces) + 1);
    const bool is_quoted = value.size() > 1 && value.front() == value.back() &&
                           (value.front() == '"' || value.front() == '\'');
    if (is_quoted) value = value.substr(1, value.size() - 2);
    return CronLine{.name = std::string(name), .text = std::string(value)};
  }
  rest = line;
  std::string times(take_word(rest));
  for (int i = 1; i < 5 && !times.starts_with('@'); ++i) {
    times.append(" ").append(take_word(rest));
  }
  if (rest.empty()) {
    return Error{Errc::invalid_argument,
                 "this is no line of a crontab, such as 0 2 * * * /srv/backup.sh"};
  }
  if (std::string_view command = rest;
      !times.starts_with('@') && is_time_field(take_word(command))) {
    return Error{Errc::invalid_argument,
                 "this line has more than five time fields; remove the seconds or the year"};
  }
  if (const auto parsed = parse_cron(times); !parsed && times != "@reboot") return parsed.error();
  return CronLine{.times = std::move(times), .text = std::string(rest)};
}

// Calls `use(line, number)` for each line that is neither empty nor a comment, until it returns
// false.
template <class Use>
bool each_cron_line(std::string_view text, Use use) {
  for (int number = 1; !text.empty(); ++number) {
    std::string copy(text.substr(0, text.find('\n')));
    text.remove_prefix(std::min(copy.size() + 1, text.size()));
    // Lines that were copied from web pages have no-break spaces.
    for (auto at = copy.find("\u00a0"); at != copy.npos; at = copy.find("\u00a0", at))
      copy.replace(at, 2, 1, ' ');
    std::string_view line =
        std::string_view(copy).substr(0, copy.find_last_not_of(cron_spaces) + 1);
    line.remove_prefix(std::min(line.find_first_not_of(cron_spaces), line.size()));
    if (line.empty() || line.starts_with('#')) continue;
    if (!use(line, number)) return false;
  }
  return true;
}

constexpr std::string_view usual_cron_users =
    "root www-data www wwwrun nobody apache daemon postgres ubuntu ec2-user munin nagios zabbix "
    "jenkins tomcat logcheck amavis clamav";
// These run what one of their arguments names.
constexpr std::string_view cron_wrappers =
    "sh bash dash zsh ksh python php perl ruby node nodejs java Rscript env exec nice ionice nohup "
    "sudo timeout flock chronic cronic time run-parts bundle";
// These only prepare the command that follows them.
constexpr std::string_view cron_preludes = "cd test [ command sleep source . export umask set";

// Returns "python" for "/usr/bin/python3.11".
std::string_view plain_program(std::string_view word) {
  word.remove_prefix(word.find_last_of('/') + 1);
  return word.substr(0, word.find_last_not_of("0123456789.") + 1);
}

bool is_usual_command(std::string_view word) {
  return is_among(plain_program(word), cron_wrappers) || is_among(word, cron_preludes) ||
         is_among(word,
                  "find rm cp mv cat touch tar rsync curl wget echo make docker logrotate if");
}

bool is_user_name(std::string_view word) {
  return !word.empty() && std::ranges::all_of(word, [](unsigned char c) {
    return std::isalnum(c) != 0 || c == '_' || c == '-' || c == '.';
  });
}

// Returns the script or program that does the work: "/srv/a.py" for "nice python3 -u /srv/a.py".
std::string_view program_of(std::string_view command) {
  std::string_view found;
  bool skips_lock = false;
  while (!command.empty()) {
    std::string_view word = take_word(command);
    word.remove_prefix(std::min(word.find_first_not_of("({\"'&|;"), word.size()));
    if (word.find_first_of("<>") != word.npos && !found.empty()) break;
    if (is_among(word, cron_preludes)) {
      found = word;
      command.remove_prefix(
          std::min({command.find("&&"), command.find("||"), command.find(';'), command.size()}));
      continue;
    }
    if (word == "-u" && plain_program(found) == "sudo") take_word(command);
    const bool is_option = word.starts_with('-') || word.find('=') != word.npos ||
                           (!found.empty() && word.find_first_of("0123456789") == 0);
    if (word.empty() || is_option || std::exchange(skips_lock, false)) continue;
    found = word;
    if (!is_among(plain_program(word), cron_wrappers)) break;
    skips_lock = plain_program(word) == "flock";
  }
  return found;
}

// "python3 /srv/backup.py --all" is a "backup".
std::string name_of_command(std::string_view command) {
  std::string_view word = program_of(command);
  word.remove_prefix(word.find_last_of('/') + 1);
  return job_name(word.starts_with("cron.") &&
                          is_among(word.substr(5), "hourly daily weekly monthly")
                      ? word
                      : word.substr(0, word.find('.')));
}

class CrontabImport {
 public:
  CrontabImport(Source& source, std::string zone, std::vector<ImportedJob>& jobs)
      : source_(source), jobs_(jobs), zone_(std::move(zone)) {}

  void read(const Json& lines) {
    has_users_ = has_user_column(lines);
    for (std::size_t i = 0; i < lines.size(); ++i) {
      const std::string place = pointer("/crontab", i);
      const auto text = lines[i]["text"].get<std::string>();
      if (lines[i]["times"] == "") {
        set(lines[i]["name"].get<std::string>(), text, place);
      } else {
        add(lines[i]["times"].get<std::string>(), text, place);
      }
    }
  }

 private:
  void tell(const std::string& place, std::string what, bool is_loss = true) {
    source_.findings.push_back({place, std::move(what), is_loss});
  }

  void refuse(const std::string& place, std::string what) {
    source_.findings.push_back(fatal_finding(place, std::move(what)));
  }

  void set(const std::string& name, const std::string& value, const std::string& place) {
    if (name == "CRON_TZ") {
      zone_ = value;
    } else if (name == "SHELL") {
      shell_ = value;
    } else if (name == "MAILTO" || name == "MAILFROM") {
      tell(place, "has no effect; `cluster logs` shows the output", false);
    } else {
      variables_[name] = value;
    }
  }

  // Only the crontabs of the system say who runs a command.
  bool has_user_column(const Json& lines) const {
    if (source_.format == Format::system_crontab) return true;
    if (source_.directory.ends_with("/crontabs")) return false;
    const bool is_in_system =
        source_.file != "standard input" &&
        (source_.directory.ends_with("/cron.d") ||
         (source_.directory.ends_with("/etc") && source_.file.ends_with("crontab")));
    return std::ranges::any_of(lines, [&](const Json& line) {
      std::string_view text = line["text"].get_ref<const std::string&>();
      const std::string_view first = take_word(text);
      if (line["times"] == "" || text.empty() || text.starts_with('-')) return false;
      return is_among(first, usual_cron_users) ||
             (is_in_system && is_user_name(first) && !is_usual_command(first));
    });
  }

  void check_command(std::string_view command, const std::string& place) {
    const auto has = [&](std::string_view part) { return command.find(part) != command.npos; };
    std::string_view rest = command;
    const std::string_view first = take_word(rest);
    const std::string_view second = take_word(rest);
    if (!has_users_ && is_user_name(first) && !is_usual_command(first) &&
        (second.starts_with('/') || second.starts_with('[') || is_usual_command(second))) {
      tell(place,
           "begins with " + std::string(first) +
               ", which was taken as a program; if it is a user, add --format system-crontab");
    }
    const bool uses_home = has("~/") || has(" ~ ") || has(" ~;") || command.ends_with(" ~") ||
                           has("$HOME") || has("${HOME}");
    if (uses_home && !variables_.contains("HOME")) {
      tell(place,
           "uses ~ or $HOME, which is the task's empty sandbox here; write the whole path, or set "
           "HOME in `env`");
    }
    const std::string_view program = first == "cd" ? second : program_of(command);
    const bool is_path = first == "cd" || program.find_first_of("/.") != program.npos;
    if (is_path && program.find_first_of("/~$\"'") != 0) {
      tell(place,
           "has a path relative to the home directory, but a task starts in its sandbox; set "
           "`directory`");
    }
    if (has("\u201c") || has("\u201d") || has("\u2018") || has("\u2019") || has(" \u2013")) {
      tell(place, "has typographic quotes or dashes, which a shell takes as letters");
    }
  }

  void add(const std::string& times, std::string_view text, const std::string& place) {
    if (times == "@reboot") return tell(place, "runs when a machine starts, and was left out");
    const std::string user(has_users_ ? take_word(text) : "");
    if (has_users_ && (!is_user_name(user) || text.empty())) {
      return refuse(place, "needs a user and a command in a system crontab, and was left out");
    }
    std::string command;
    for (std::size_t i = 0; i < text.size(); ++i) {
      if (text[i] == '%') {
        refuse(place,
               "has an input after %, which was left out; write \\% for the character, or a pipe");
        break;
      }
      const bool is_escaped = text.substr(i, 2) == "\\%";
      command += text[is_escaped ? ++i : i];
    }
    ImportedJob job{.job = {.name = name_of_command(command)},
                    .schedule = {.times = times, .time_zone = zone_, .overlap = RunOverlap::allow}};
    StageSpec stage{.name = "main"};
    if (shell_.empty() || shell_ == "/bin/sh") {
      stage.command.shell = command;
    } else {
      stage.command.argv = {shell_, "-c", command};
    }
    stage.command.environment = variables_;
    stage.resources.set("cpus", Scalar::thousandths(100));
    stage.settings.user = user;
    tell_no_memory(place, source_.findings);
    check_command(command, place);
    job.job.stages.push_back(std::move(stage));
    if (const auto zone = schedules::TimeZone::find(zone_); !zone) {
      refuse(place,
             "needs a line such as CRON_TZ=Europe/Berlin before it: " + zone.error().context);
    }
    source_.mark(job, place);
    jobs_.push_back(std::move(job));
  }

  Source& source_;
  std::vector<ImportedJob>& jobs_;
  std::map<std::string, std::string> variables_;
  std::string zone_;
  std::string shell_;
  bool has_users_ = false;
};

}  // namespace

bool is_crontab(std::string_view text) {
  bool has_times = false;
  const bool is_no_yaml = each_cron_line(text, [&](std::string_view line, int) {
    const auto read = read_cron_line(line);
    const std::string_view first = take_word(line);
    has_times = has_times || (read ? !read->times.empty()
                                   : is_time_field(first) && is_time_field(take_word(line)));
    return !first.ends_with(':') || read.has_value();  // A manifest may contain a crontab.
  });
  return is_no_yaml && has_times;
}

Document read_crontab(std::string_view text, std::vector<std::string>& errors) {
  DocumentBuilder builder;
  builder.open_object(1);
  builder.key("crontab");
  builder.open_list(1);
  each_cron_line(text, [&](std::string_view line, int number) {
    const auto read = read_cron_line(line);
    if (!read) {
      errors.push_back(std::to_string(number) + ":1: " + read.error().context);
      return true;
    }
    builder.open_object(number);
    for (const auto& [key, value] :
         {std::pair("times", &read->times), {"name", &read->name}, {"text", &read->text}}) {
      builder.key(key);
      builder.value(*value, number);
    }
    builder.close();
    return true;
  });
  builder.close();
  builder.close();
  return builder.take();
}

void import_crontab(Source& source, const std::string& time_zone, std::vector<ImportedJob>& jobs) {
  const Json& file = source.document->value;
  const auto lines = file.is_object() ? file.find("crontab") : file.end();
  // Another format may have a field of this name.
  const bool is_read =
      lines != file.end() && lines->is_array() && std::ranges::all_of(*lines, [](const Json& line) {
        return line.is_object() &&
               std::ranges::all_of(std::array{"times", "name", "text"}, [&](const char* key) {
                 return line.contains(key) && line[key].is_string();
               });
      });
  if (!is_read) return source.findings.push_back({"", "is no crontab"});
  CrontabImport(source, time_zone, jobs).read(*lines);
}

}  // namespace cluster::importing

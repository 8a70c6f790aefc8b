#include "cluster/logger.hpp"

#include "cluster/text.hpp"

namespace cluster {

std::string_view to_string(LogLevel level) {
  switch (level) {
    case LogLevel::debug: return "debug";
    case LogLevel::info: return "info";
    case LogLevel::warning: return "warning";
    case LogLevel::error: return "error";
  }
  return "?";
}

std::string to_text(const LogLine& line) {
  std::string text(line.event);
  for (const LogField& field : line.fields) {
    text += ' ';
    text += field.name;
    text += '=';
    const std::string value = terminal_line(field.value);
    if (value.empty() || value.find_first_of(" \"=") != std::string::npos) {
      text += '"';
      for (char c : value) {
        if (c == '"' || c == '\\') text += '\\';
        text += c;
      }
      text += '"';
    } else {
      text += value;
    }
  }
  return text;
}

}  // namespace cluster

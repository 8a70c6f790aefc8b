#include "base/reasons/sentences.hpp"

#include <utility>

#include "base/reasons/sentence_parts.hpp"

namespace cluster::reasons {

using namespace parts;

TypedReason of_error(const Error& error) {
  if (!error.reason.empty()) return error.reason;
  const Text text = error.context;
  switch (error.code) {
    case Errc::permission: return denial_error(error.context).reason;
    case Errc::unsupported:
      if (text.starts_with("the cluster's state can't hold this yet")) return make(format_too_old);
      return {};
    case Errc::too_large:
      if (!text.starts_with("an entry of ")) return {};
      return make(entry_too_large, {{"size", number_after(text, "entry of ")},
                                    {"limit", number_after(text, "limit of ")}});
    case Errc::invalid_argument: return {};  // It may quote any text of the user.
    default: return has(text, "closed the session") ? make(session_closed) : TypedReason();
  }
}

Error denial_error(std::string denial) {
  const Text text = denial;
  TypedReason reason;
  if (has(text, "cannot ask the leading master")) {
    reason = make(permission_unknown);
  } else if (text.ends_with("its key was replaced; read its file again")) {
    reason = make(task_token_stale);
  } else if (has(text, "this is no token of") || has(text, "the token is not known") ||
             (has(text, "the token ") && text.ends_with(" has expired"))) {
    reason = make(invalid_token);
  } else if (has(text, "the right \"")) {
    reason = make(missing_right, {{"right", after(text, "the right \"", "\"")}});
  }
  return {Errc::permission, std::move(denial), Outcome::not_applied, std::move(reason)};
}

Error complaint_error(std::string complaint) {
  if (complaint.ends_with("the task's files are not kept any more"))
    return outputs_removed.of(std::move(complaint)).as(Errc::failed);
  return {Errc::failed, std::move(complaint)};
}

TypedReason of_exec_end(Text problem) {
  return problem.ends_with("has ended") ? make(task_ended) : of_program(problem);
}

std::string without_advice(Text denial) {
  return std::string(denial.substr(0, denial.find("; an admin can give it")));
}

std::string with_project_option(std::string denial, Text option) {
  constexpr Text own = "which `--project";
  if (const std::size_t at = denial.find(own); at != Text::npos)
    denial.replace(at, own.size(), "which `" + std::string(option));
  return denial;
}

bool is_about_filtered_offers(Text why) { return has(why, "filtered"); }

}  // namespace cluster::reasons

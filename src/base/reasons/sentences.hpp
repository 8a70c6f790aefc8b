// The only functions that read our own sentences (`tools/check messages`). Some messages and stored
// records have only a sentence, so the words that these look for are part of their formats.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/reasons/reasons.hpp"

namespace cluster {
struct ScalingDecision;
enum class ScalingCause : std::uint8_t;
}  // namespace cluster

namespace cluster::reasons {

// Returns its own reason, if it has one. Only for 1.1.0: its agents send denials without a reason.
// Delete this function, and read `Error::reason` in its place.
TypedReason of_error(const Error&);
// Returns the error for a response that has a denial as a sentence.
Error denial_error(std::string denial);
// Returns the error for the last complaint of a helper that has failed to send files.
Error complaint_error(std::string complaint);
TypedReason of_exec_end(std::string_view problem);

// Returns the text of a denial for the audit log.
std::string without_advice(std::string_view denial);
// Rewords a denial for the users of a program that selects projects with another option.
std::string with_project_option(std::string denial, std::string_view option);

// True if the allocator explains that a framework has refused offers.
bool is_about_filtered_offers(std::string_view why);

// The following ones read stored records, and are defined in src/formats/sentences.

// `word` and `message` are those of a `TaskStatus`.
TypedReason of_status(std::string_view word, std::string_view message);
// Returns why the task was restarted in place; empty if its message counts no restart.
std::string before_restart(std::string_view message);
// Returns its own cause, if it has one. Before state format 12, only the end of `why` tells it.
ScalingCause cause_of_scaling(const ScalingDecision&);
std::string_view ending_for(ScalingCause);  // Returns that end.

// Each of these reads the sentence of one stored record.
bool is_about_volume(std::string_view message);
bool is_pause_of_schedule(std::string_view message);
bool is_scaling_by_deployment(std::string_view why);
bool is_backup_without_room(std::string_view problem, std::string_view agent);
// True if this `VolumeHome::note` says that the instance has left its data behind.
bool is_start_without_data(std::string_view note);

}  // namespace cluster::reasons

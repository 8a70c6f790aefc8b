#include "api/model/team.hpp"
#include "base/field_json.hpp"

namespace cluster {

std::string to_json(const TeamRecord& team) { return fields::text_with_newer(team); }

Result<TeamRecord> parse_team_record(std::string_view json) {
  return fields::read_with_newer<TeamRecord>(json, "the team's data");
}

}  // namespace cluster

#include "adapters/chronos/java_zones.hpp"

#include <array>
#include <string_view>
#include <utility>

#include "base/text/iso_time.hpp"

namespace cluster::chronos {
namespace {

// These are the ids of java.time.ZoneId.SHORT_IDS.
constexpr std::array<std::pair<std::string_view, const char*>, 28> java_short_ids{
    {{"ACT", "Australia/Darwin"},
     {"AET", "Australia/Sydney"},
     {"AGT", "America/Argentina/Buenos_Aires"},
     {"ART", "Africa/Cairo"},
     {"AST", "America/Anchorage"},
     {"BET", "America/Sao_Paulo"},
     {"BST", "Asia/Dhaka"},
     {"CAT", "Africa/Harare"},
     {"CNT", "America/St_Johns"},
     {"CST", "America/Chicago"},
     {"CTT", "Asia/Shanghai"},
     {"EAT", "Africa/Addis_Ababa"},
     {"ECT", "Europe/Paris"},
     {"EST", "Etc/GMT+5"},
     {"HST", "Etc/GMT+10"},
     {"IET", "America/Indiana/Indianapolis"},
     {"IST", "Asia/Kolkata"},
     {"JST", "Asia/Tokyo"},
     {"MIT", "Pacific/Apia"},
     {"MST", "Etc/GMT+7"},
     {"NET", "Asia/Yerevan"},
     {"NST", "Pacific/Auckland"},
     {"PLT", "Asia/Karachi"},
     {"PNT", "America/Phoenix"},
     {"PRT", "America/Puerto_Rico"},
     {"PST", "America/Los_Angeles"},
     {"SST", "Pacific/Guadalcanal"},
     {"VST", "Asia/Ho_Chi_Minh"}}};

}  // namespace

JavaZone read_java_zone(const std::string& id) {
  for (const auto& [known, name] : java_short_ids) {
    if (id == known) return {.name = name};
  }
  if (!id.starts_with("GMT+") && !id.starts_with("GMT-")) return {.name = id};
  std::string offset = id.substr(3);
  std::erase(offset, ':');
  if (offset.size() % 2 == 0) offset.insert(1, 1, '0');
  if (offset.size() == 3) offset += "00";
  if (!parse_iso_time("2000-01-01T00:00" + offset)) return {.name = id};
  return {.offset = offset.insert(3, 1, ':')};
}

}  // namespace cluster::chronos

#include "base/field_json.hpp"
#include "base/text/json_text.hpp"
#include "client/backups/store/manifest.hpp"

namespace cluster::backups {

std::string to_json(const Manifest& manifest) { return printed(fields::json_of(manifest)) + "\n"; }

Result<Manifest> parse_manifest(std::string_view json) {
  const auto object = fields::parse_object(json, "the fields of a manifest");
  if (!object) return Error{Errc::corrupt, object.error().context};
  Manifest manifest;
  fields::Reader reader("field", fields::Unknown::ignore);
  reader.read(*object, manifest);
  if (manifest.format > manifest_format) {
    return Error{Errc::unsupported, "it has format " + std::to_string(manifest.format) +
                                        ", which needs a newer version of this program"};
  }
  if (!reader.problem.empty()) return Error{Errc::corrupt, reader.place + ": " + reader.problem};
  const bool has_checksum =
      manifest.sha256.size() == 64 &&
      manifest.sha256.find_first_not_of("0123456789abcdef") == std::string::npos;
  if (manifest.format != 0 && manifest.size != 0 && has_checksum) return manifest;
  return Error{Errc::corrupt, "it needs a format, a size, and a sha256 of 64 hexadecimal digits"};
}

}  // namespace cluster::backups

// link: cluster::docker
// runs: 5000
// Whatever a client of the Docker Engine API sends is converted or refused without harm.
//
// An input is used as a text, and its pairs of bytes also choose the fields and values of a
// request.
#include <array>
#include <cstddef>
#include <cstdint>
#include <string>

#include "adapters/docker/common/body_schema.hpp"
#include "adapters/docker/engine/container_config.hpp"
#include "adapters/docker/engine/container_json.hpp"
#include "adapters/docker/engine/detach_keys.hpp"
#include "adapters/docker/engine/image_changes.hpp"
#include "adapters/docker/engine/image_selection.hpp"
#include "adapters/docker/engine/image_spool.hpp"
#include "adapters/docker/engine/images.hpp"
#include "agentlib/files/tar_writer.hpp"
#include "api/model/job_network.hpp"

using namespace cluster;
using namespace cluster::docker;

namespace {

void convert(const Json& body) {
  const std::string id(64, 'a');
  const Json complete =
      with_image_defaults(canonical_body("/containers/create", body), {{"Cmd", {"sh"}}}, id);
  const auto config = convert_container(complete, id);
  // The configuration of a loaded image is input too.
  static_cast<void>(convert_container(with_image_defaults(Json::object(), body, id), id));
  if (!config) return;
  static_cast<void>(config->job.normalized());
  container_details({.mounts = config->job.stages.front().settings.volumes}, complete);
}

void load_manifest(const std::string& text) {
  std::string bytes = agentlib::tar_header('0', {.path = "manifest.json", .size = text.size()}) +
                      text + agentlib::tar_padding(text.size()) + agentlib::tar_end();
  agentlib::TarReader archive([&](char* to, std::size_t size) -> Result<std::size_t> {
    const std::size_t count = bytes.copy(to, size);
    bytes.erase(0, count);
    return count;
  });
  static_cast<void>(ImageSpool().read_archive(archive));
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string text(data, data + size);
  if (const auto body = json::parse_json(text); body && body->is_object()) convert(*body);
  constexpr std::array own{"Cmd",          "Entrypoint",  "Env",         "Volumes",
                           "ExposedPorts", "Healthcheck", "StopTimeout", "NetworkingConfig"};
  constexpr std::array host{"Binds",         "Mounts",     "PortBindings", "Memory", "Ulimits",
                            "RestartPolicy", "ExtraHosts", "Devices",      "Tmpfs",  "Sysctls",
                            "GroupAdd",      "LogConfig",  "SecurityOpt"};
  const Json object = {{text, text}};
  const Json values = {
      nullptr, true, -1, 1e300, text, Json::array({text}), object, Json::array({object})};
  Json body = Json::object();
  for (std::size_t i = 0; i + 1 < size && i < 6; i += 2)
    (data[i] < 128 ? body[own[data[i] % own.size()]]
                   : body["HostConfig"][host[data[i] % host.size()]]) =
        values[data[i + 1] % values.size()];
  convert(body);
  static_cast<void>(select_containers({Container()}, {{"all", "1"}, {"filters", text}}));
  ImagesByDigest images;
  images["sha256:0"].push_back({{"name", "a:1"}});
  static_cast<void>(select_images(images, {{"filters", text}}, {}));
  static_cast<void>(parse_log_query({{"stdout", "1"}, {"since", text}, {"tail", text}}, {}));
  static_cast<void>(decode_container(text, 1));
  match_path("/images/*/json", without_version(text));
  if (auto keys = DetachKeys::parse(text)) keys->filter(text);
  if (json::parse_json(text)) load_manifest(text);
  for (const char* verb : {"", "ENV ", "VOLUME ", "CMD "})
    static_cast<void>(with_image_changes(body, {verb + text}));
  if (const auto record = parse_job_network(text))
    static_cast<void>(problem_of(TaskSettings{
        .network = with_job_network({.mode = NetworkMode::cluster}, record->network)}));
  familiar_image_name(text);
  return 0;
}

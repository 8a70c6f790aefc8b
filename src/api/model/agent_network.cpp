#include "api/model/agent_network.hpp"

#include <algorithm>

#include "base/check.hpp"
#include "base/text/parse.hpp"

namespace cluster {
namespace {

constexpr std::size_t site_size_max = 255;

bool is_wireguard_key(std::string_view key) {
  constexpr std::string_view base64 =
      "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
  return key.size() == 44 && key.find_first_not_of(base64) == 43 && key.back() == '=';
}

}  // namespace

std::string problem_of(const AgentNetwork& network) {
  if (network == AgentNetwork()) return {};
  if (network.subnet_bits < subnet_bits_min || network.subnet_bits > subnet_bits_max) {
    return "the prefix length of an agent's subnet must be 16 to 24";
  }
  if (network.range_bits < range_bits_min || network.range_bits > network.subnet_bits) {
    return "the prefix length of the task network's range must be 8 to " +
           std::to_string(network.subnet_bits);
  }
  const std::uint32_t top = network.subnet >> 24;
  if (top == 0 || top == 127 || top >= 224 || subnet_of(network).first() != network.subnet) {
    return "the task network needs a block of unicast addresses, such as 10.112.0.0/12";
  }
  if (network.vxlan_port == 0) return "the VXLAN port must not be 0";
  if (network.site.size() > site_size_max) return "the name of a site has at most 255 bytes";
  const bool fits = network.wireguard_port == 0 ? network.wireguard_key.empty()
                                                : is_wireguard_key(network.wireguard_key);
  return fits ? "" : "WireGuard needs a port and a public key in Base64";
}

std::string SubnetAddress::text() const {
  return task_address_text(address) + "/" + std::to_string(bits);
}

std::optional<SubnetAddress> parse_subnet_address(std::string_view text) {
  std::uint64_t numbers = 0;
  for (const std::string_view part : split(text, "./"))
    numbers = numbers << 8 | to_number<std::uint8_t>(part).value_or(0);
  const SubnetAddress found{.address = static_cast<std::uint32_t>(numbers >> 8),
                            .bits = static_cast<std::uint32_t>(numbers & 255)};
  // Printing it again verifies the numbers, the separators and the number of parts.
  if (found.bits < 1 || found.bits > 32 || found.text() != text) return std::nullopt;
  return found;
}

std::uint32_t first_free_subnet(const AgentNetwork& wanted,
                                const std::vector<SubnetAddress>& taken) {
  return search_free_subnet(wanted, [&](const SubnetAddress& subnet) {
    const auto found =
        std::ranges::find_if(taken, [&](const SubnetAddress& one) { return one.overlaps(subnet); });
    return found == taken.end() ? std::nullopt : std::optional(*found);
  });
}

std::uint32_t search_free_subnet(const AgentNetwork& wanted,
                                 const SubnetOverlapSearch& find_overlap) {
  CLUSTER_CHECK(wanted.subnet != 0 && problem_of(wanted).empty(), "the request was validated");
  const SubnetAddress range{.address = wanted.subnet, .bits = wanted.range_bits};
  const std::uint32_t size = subnet_of(wanted).size();
  const auto index_of = [&](std::uint32_t address) {
    return (std::clamp(address, range.first(), range.last()) - range.first()) / size;
  };
  const std::uint32_t count = range.size() / size;
  for (std::uint32_t step = 0; step < count; ++step) {
    const std::uint32_t index = (index_of(wanted.subnet) + step) % count;
    const SubnetAddress subnet{.address = range.first() + index * size, .bits = wanted.subnet_bits};
    const auto taken = find_overlap(subnet);
    if (!taken) return subnet.address;
    step += index_of(taken->last()) - index;
  }
  return 0;
}

std::optional<SubnetAddress> address_of_task(const TaskSpec& task) {
  if (task.settings.network.mode != NetworkMode::cluster) return std::nullopt;
  const auto label = task.labels.find(task_address_label);
  return label == task.labels.end() ? std::nullopt : parse_subnet_address(label->second);
}

std::string task_address_text(std::uint32_t address) {
  if (address == 0) return {};
  std::string text = std::to_string(address >> 24);
  for (const int shift : {16, 8, 0})
    text.append(".").append(std::to_string(address >> shift & 255));
  return text;
}

}  // namespace cluster

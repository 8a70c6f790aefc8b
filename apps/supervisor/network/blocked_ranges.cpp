// The messages create this table:
//
//   table inet cluster-blocked {
//     chain output { type filter hook output priority 0; ip daddr RANGE goto refuse; ... }
//     chain refuse { tcp dport 53 accept; udp dport 53 accept; reject with tcp reset; reject }
//   }
#include "network/blocked_ranges.hpp"

#include <netinet/in.h>
#include <netinet/ip.h>
#include <netinet/ip6.h>
#include <sys/socket.h>

#include <cerrno>
#include <cstddef>

// These must follow the headers of the C library.
#include <linux/netfilter.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netlink.h>

#include "base/files/address_range.hpp"
#include "network/netlink.hpp"
#include "network/network_tools.hpp"

using namespace cluster::agentlib;

namespace {

constexpr const char* blocking_table = "cluster-blocked";

std::string nft_text(std::uint16_t type, const std::string& text) {
  return netlink_attribute(type, text + '\0');
}

std::string nft_number(std::uint16_t type, std::int64_t number) {
  return netlink_attribute(type, netlink_bytes(htonl(static_cast<std::uint32_t>(number))));
}

std::string nft_nested(std::uint16_t type, const std::string& attributes) {
  return netlink_attribute(type | NLA_F_NESTED, attributes);
}

std::string nft_expression(const char* name, const std::string& data) {
  return nft_nested(NFTA_LIST_ELEM,
                    nft_text(NFTA_EXPR_NAME, name) + nft_nested(NFTA_EXPR_DATA, data));
}

// Ends the rule unless the comparison holds for the value that was loaded last.
std::string nft_compare(nft_cmp_ops how, const std::string& bytes) {
  return nft_expression("cmp",
                        nft_number(NFTA_CMP_SREG, NFT_REG_1) + nft_number(NFTA_CMP_OP, how) +
                            nft_nested(NFTA_CMP_DATA, netlink_attribute(NFTA_DATA_VALUE, bytes)));
}

std::string nft_protocol_is(nft_meta_keys layer, std::uint8_t protocol) {
  return nft_expression("meta",
                        nft_number(NFTA_META_DREG, NFT_REG_1) + nft_number(NFTA_META_KEY, layer)) +
         nft_compare(NFT_CMP_EQ, netlink_bytes(protocol));
}

std::string nft_load(nft_payload_bases header, std::int64_t offset, std::int64_t size) {
  return nft_expression(
      "payload", nft_number(NFTA_PAYLOAD_DREG, NFT_REG_1) + nft_number(NFTA_PAYLOAD_BASE, header) +
                     nft_number(NFTA_PAYLOAD_OFFSET, offset) + nft_number(NFTA_PAYLOAD_LEN, size));
}

std::string nft_verdict(int code, const char* chain = nullptr) {
  const std::string verdict = nft_number(NFTA_VERDICT_CODE, code) +
                              (chain != nullptr ? nft_text(NFTA_VERDICT_CHAIN, chain) : "");
  return nft_expression(
      "immediate", nft_number(NFTA_IMMEDIATE_DREG, NFT_REG_VERDICT) +
                       nft_nested(NFTA_IMMEDIATE_DATA, nft_nested(NFTA_DATA_VERDICT, verdict)));
}

std::string nft_reject(nft_reject_types how) {
  const std::uint8_t code = NFT_REJECT_ICMPX_ADMIN_PROHIBITED;
  return nft_expression("reject",
                        nft_number(NFTA_REJECT_TYPE, how) +
                            netlink_attribute(NFTA_REJECT_ICMP_CODE, netlink_bytes(code)));
}

std::string nft_request(int type, const std::string& attributes, int flags = 0) {
  return netlink_message(NFNL_SUBSYS_NFTABLES << 8 | type, NLM_F_CREATE | flags,
                         netlink_bytes(nfgenmsg{NFPROTO_INET, NFNETLINK_V0, 0}) + attributes);
}

std::string nft_chain(const char* name, const std::string& hook = {}) {
  return nft_request(NFT_MSG_NEWCHAIN, nft_text(NFTA_CHAIN_TABLE, blocking_table) +
                                           nft_text(NFTA_CHAIN_NAME, name) + hook);
}

std::string nft_rule(const char* chain, const std::string& expressions, int flags = 0) {
  return nft_request(NFT_MSG_NEWRULE,
                     nft_text(NFTA_RULE_TABLE, blocking_table) + nft_text(NFTA_RULE_CHAIN, chain) +
                         nft_nested(NFTA_RULE_EXPRESSIONS, expressions),
                     NLM_F_APPEND | flags);
}

std::string nft_destination_in(const AddressRange& range) {
  const bool is_v4 = range.first.size() == sizeof(in_addr);
  return nft_protocol_is(NFT_META_NFPROTO, is_v4 ? NFPROTO_IPV4 : NFPROTO_IPV6) +
         nft_load(NFT_PAYLOAD_NETWORK_HEADER,
                  is_v4 ? offsetof(iphdr, daddr) : offsetof(ip6_hdr, ip6_dst),
                  std::ssize(range.first)) +
         nft_compare(NFT_CMP_GTE, range.first) + nft_compare(NFT_CMP_LTE, range.last);
}

std::string blocking_batch(const std::string& output_rules) {
  const std::string frame =
      netlink_bytes(nfgenmsg{AF_UNSPEC, NFNETLINK_V0, htons(NFNL_SUBSYS_NFTABLES)});
  const std::string hook =
      nft_number(NFTA_HOOK_HOOKNUM, NF_INET_LOCAL_OUT) + nft_number(NFTA_HOOK_PRIORITY, 0);
  const std::string tcp = nft_protocol_is(NFT_META_L4PROTO, IPPROTO_TCP);
  const std::string accept_dns = nft_load(NFT_PAYLOAD_TRANSPORT_HEADER, 2, 2) +
                                 nft_compare(NFT_CMP_EQ, netlink_bytes(htons(unblocked_port))) +
                                 nft_verdict(NF_ACCEPT);
  std::string batch = netlink_message(NFNL_MSG_BATCH_BEGIN, 0, frame);
  batch += nft_request(NFT_MSG_NEWTABLE, nft_text(NFTA_TABLE_NAME, blocking_table));
  batch += nft_chain("refuse");
  batch += nft_chain("output", nft_nested(NFTA_CHAIN_HOOK, hook));
  batch += output_rules;
  batch += nft_rule("refuse", tcp + accept_dns);
  batch += nft_rule("refuse", nft_protocol_is(NFT_META_L4PROTO, IPPROTO_UDP) + accept_dns);
  batch += nft_rule("refuse", tcp + nft_reject(NFT_REJECT_TCP_RST));
  batch += nft_rule("refuse", nft_reject(NFT_REJECT_ICMPX_UNREACH), NLM_F_ACK);
  return batch + netlink_message(NFNL_MSG_BATCH_END, 0, frame);
}

}  // namespace

OwnedFile block_ranges(int network, const std::vector<std::string>& ranges) {
  std::string rules;
  for (const std::string& text : ranges) {
    const auto range = parse_address_range(text);
    errno = EINVAL;
    if (!range) return {};
    rules += nft_rule("output", nft_destination_in(*range) + nft_verdict(NFT_GOTO, "refuse"));
  }
  OwnedFile socket = open_netlink_in(network, NETLINK_NETFILTER);
  if (!socket) return {};
  errno = send_netlink(socket.get(), blocking_batch(rules));
  return errno == 0 ? std::move(socket) : OwnedFile();
}

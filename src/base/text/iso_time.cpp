#include "base/text/iso_time.hpp"

#include <algorithm>
#include <array>
#include <string>

#include "base/text/lower_case.hpp"
#include "base/text/parse.hpp"

namespace cluster {
namespace {

namespace chrono = std::chrono;

// Reads one time or period. After a mistake it goes on with harmless values, and fails at the end.
class IsoReader {
 public:
  explicit IsoReader(std::string_view text) : text_(upper_case(text)), rest_(text_) {
    constexpr std::string_view spaces = " \t\r\n";
    rest_.remove_prefix(std::min(rest_.find_first_not_of(spaces), rest_.size()));
    rest_ = rest_.substr(0, rest_.find_last_not_of(spaces) + 1);
  }
  IsoReader(const IsoReader&) = delete;
  IsoReader& operator=(const IsoReader&) = delete;

  std::optional<IsoTime> read_time() {
    IsoTime time{.local = read_date()};
    time.has_time = take("T") || take(" ");
    if (time.has_time) {
      time.local += chrono::floor<chrono::milliseconds>(read_clock());
      time.offset = read_offset();
    }
    return is_valid_ && rest_.empty() ? std::optional(time) : std::nullopt;
  }

  std::optional<IsoPeriod> read_period() {
    IsoPeriod period;
    expect(take("P") && !rest_.empty());
    period.months = 12 * read_amount("Y", chrono::years(1), nullptr);
    period.months += read_amount("M", chrono::months(1), nullptr);
    period.days = chrono::weeks(read_amount("W", chrono::weeks(1), &period.rest));
    period.days += chrono::days(read_amount("D", chrono::days(1), &period.rest));
    if (take("T")) {
      expect(!rest_.empty());
      for (std::size_t i = 0; i < clock_units.size(); ++i) {
        const auto count =
            read_amount(std::string_view("HMS").substr(i, 1), clock_units[i], &period.rest);
        period.rest += count * clock_units[i];
      }
    }
    return is_valid_ && rest_.empty() ? std::optional(period) : std::nullopt;
  }

 private:
  static constexpr std::array<chrono::seconds, 3> clock_units{chrono::hours(1), chrono::minutes(1),
                                                              chrono::seconds(1)};

  void expect(bool condition) { is_valid_ = is_valid_ && condition; }
  bool take(std::string_view wanted) {
    if (!rest_.starts_with(wanted)) return false;
    rest_.remove_prefix(wanted.size());
    return true;
  }
  std::size_t count_digits() const {
    return std::min(rest_.find_first_not_of("0123456789"), rest_.size());
  }

  template <class Number>
  Number read_number(std::size_t digits, Number least, Number most) {
    const auto value = to_number<Number>(rest_.substr(0, digits));
    expect(count_digits() >= digits && value && *value >= least && *value <= most);
    rest_.remove_prefix(std::min(digits, rest_.size()));
    return is_valid_ ? *value : least;
  }

  std::optional<Duration> read_fraction(chrono::seconds unit) {
    if (!take(".") && !take(",")) return std::nullopt;
    const std::size_t digits = count_digits();
    expect(digits > 0);
    chrono::nanoseconds sum{};
    chrono::nanoseconds weight = unit;
    for (const char digit : rest_.substr(0, digits)) {
      weight /= 10;
      sum += (digit - '0') * weight;
    }
    rest_.remove_prefix(digits);
    return chrono::floor<Duration>(sum);
  }

  chrono::local_days read_date() {
    const chrono::year year(read_number(4, 0, 9999));
    const bool is_extended = take("-");
    if (take("W")) {  // A week belongs to the year of its Thursday.
      const auto thursday = chrono::local_days(year / 1 / chrono::Thursday[1]) +
                            chrono::weeks(read_number(2, 1, 53) - 1);
      expect(chrono::year_month_day(thursday).year() == year && take("-") == is_extended);
      return thursday + chrono::days(read_number(1, 1, 7) - 4);
    }
    if (count_digits() == 3) {
      return chrono::local_days(year / 1 / 1) +
             chrono::days(read_number(3, 1, year.is_leap() ? 366 : 365) - 1);
    }
    const int month = read_number(2, 1, 12);
    expect(take("-") == is_extended);
    const auto date = year / month / read_number(2, 1, 31);
    expect(date.ok());
    return chrono::local_days(date);
  }

  Duration read_clock() {
    // Spreadsheets write 8:00.
    const bool is_short = count_digits() == 1 && rest_.substr(1).starts_with(':');
    std::array<int, 3> parts{read_number(is_short ? 1 : 2, 0, 24), 0, 0};
    const bool is_extended = rest_.starts_with(':');
    std::size_t last = 0;
    while (last < 2 && (is_extended ? take(":") : count_digits() > 0)) {
      ++last;
      parts[last] = read_number(2, 0, last == 2 ? 60 : 59);  // 60 is a leap second.
    }
    // In "08.30" the digits are more likely minutes than a fraction of the hour.
    const auto fraction = last == 0 ? std::nullopt : read_fraction(clock_units[last]);
    Duration clock = fraction.value_or(Duration());
    for (std::size_t i = 0; i <= last; ++i) clock += parts[i] * clock_units[i];
    expect(parts[0] < 24 || clock == chrono::hours(24));
    return clock;
  }

  std::optional<chrono::minutes> read_offset() {
    take(" ");
    if (take("Z") || take("UTC") || take("GMT")) return chrono::minutes(0);
    const bool is_west = take("-") || take("\u2212");
    if (!is_west && !take("+")) return std::nullopt;
    chrono::minutes size = chrono::hours(read_number(2, 0, 23));
    if (take(":") || count_digits() > 0) {
      size += chrono::minutes(read_number(2, 0, 59));
    }
    return is_west ? -size : size;
  }

  // Returns the whole units if the next number has this letter, and adds its fraction to `rest`.
  std::int64_t read_amount(std::string_view letter, chrono::seconds unit, Duration* rest) {
    const std::size_t end = rest_.find_first_not_of("0123456789.,");
    if (end == rest_.npos || !rest_.substr(end).starts_with(letter)) return 0;
    const auto count = read_number<std::int64_t>(count_digits(), 0, chrono::years(2000) / unit);
    const auto fraction = rest == nullptr ? std::nullopt : read_fraction(unit);
    if (fraction) *rest += *fraction;
    expect(take(letter));
    return count;
  }

  const std::string text_;
  std::string_view rest_;
  bool is_valid_ = true;
};

}  // namespace

std::optional<IsoTime> parse_iso_time(std::string_view text) { return IsoReader(text).read_time(); }

std::optional<IsoPeriod> parse_iso_period(std::string_view text) {
  return IsoReader(text).read_period();
}

}  // namespace cluster

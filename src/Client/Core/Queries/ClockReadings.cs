using System.Globalization;
using System.Text.Json.Nodes;
using GrainDb.Shared;
using static GrainDb.Client.Core.Queries.Conditions;

namespace GrainDb.Client.Core.Queries;

/// <summary>
/// Compares a stored <see cref="DateTime"/> with one that is not UTC. If either side has no zone, C# compares what
/// their clocks read. The database takes a time without a zone for UTC, so the constant has two values there: its clock
/// reading, and its instant in the zone of this process. The stored text tells which one applies:
/// <code>
/// constant      stored without a zone   with Z    with an offset, which a read makes local
/// Local         clock                   instant   instant
/// Unspecified   clock                   clock     instant
/// </code>
/// A read takes a <see cref="DateTimeOffset"/> without a zone for local time, so its constants count as Local.
/// An index narrows the search to the wider of the two bounds. Only the bounds depend on the constant, and not the form
/// of the condition, because a cursor lets only them move between pages.
/// </summary>
internal static class ClockReadings
{
    /// <summary>Marks a test of a <see cref="DateTime"/> until <see cref="TypedPages"/> sends it.</summary>
    public const string Mark = "clock";

    /// <summary>The length of a constant's text before its zone.</summary>
    public const int ClockLength = 27;

    /// <summary>.NET reads no larger offset.</summary>
    public const int MaxOffsetHours = 14;

    private const string ClockFormat = "yyyy-MM-dd'T'HH:mm:ss.fffffff";

    private static readonly string[] Words = ["eq", "ne", "in", "lt", "lte", "gt", "gte"];

    /// <summary>False where every clock reading is its instant.</summary>
    public static bool DifferFromInstants =>
        TimeZoneInfo.Local is var zone && (zone.BaseUtcOffset != TimeSpan.Zero || zone.GetAdjustmentRules() is not []);

    /// <summary>Takes a test that has had the <see cref="Mark"/>.</summary>
    public static JsonObject Expand(JsonObject test)
    {
        var word = Array.Find(Words, test.ContainsKey)!;
        string?[] times = test[word] is JsonArray list
            ? [.. list.Select(each => (string?)each)]
            : [(string?)test[word]];
        if (Array.TrueForAll(times, time => KindOf(time) == DateTimeKind.Utc))
            return test;
        var field = test.DeepClone().AsObject();
        field.Remove(word);
        var (owner, element) = SplitAtStar(field);
        var expanded = word switch
        {
            "eq" or "in" => Equal(element, times),
            "ne" => Not(Equal(element, times)),
            _ => Bound(element, word, times[0]!),
        };
        if (owner is null)
            return expanded;

        // Time and zone must be those of one element. But only a path with [*] can use an index.
        owner["any"] = expanded;
        return word is "eq" or "in"
            ? Join("and", OneOf(field, times.Concat(times.SelectMany(OthersOf))), owner)
            : owner;

        static IEnumerable<string> OthersOf(string? time) =>
            KindOf(time) == DateTimeKind.Utc ? [] : [time![..ClockLength], .. InstantsOf(time)];
    }

    /// <summary>Writes an instant, which can lie some hours outside the range of <see cref="DateTime"/>.</summary>
    public static string Format(long instant)
    {
        var (hours, zone) =
            instant < 0 ? (23, "+23:00")
            : instant > DateTime.MaxValue.Ticks ? (-23, "-23:00")
            : (0, "Z");
        var clock = new DateTime(instant + (hours * TimeSpan.TicksPerHour), DateTimeKind.Unspecified);
        return clock.ToString(ClockFormat, CultureInfo.InvariantCulture) + zone;
    }

    private static DateTimeKind KindOf(string? time) =>
        time is null or [.., 'Z'] ? DateTimeKind.Utc
        : time.Length == ClockLength ? DateTimeKind.Unspecified
        : DateTimeKind.Local;

    private static JsonObject Equal(JsonObject field, string?[] times)
    {
        var parts = new List<JsonObject>();
        foreach (var alike in times.GroupBy(KindOf))
        {
            if (alike.Key == DateTimeKind.Utc)
            {
                parts.Add(OneOf(field, alike));
                continue;
            }

            var clocks = alike.Select(time => time![..ClockLength]);
            parts.Add(Join("and", OneOf(field, clocks), Not(IsInstant(field, alike.Key))));
            if (alike.SelectMany(time => InstantsOf(time!)).ToList() is [_, ..] instants)
                parts.Add(Join("and", OneOf(field, instants), IsInstant(field, alike.Key)));
        }

        return Join("or", parts);
    }

    private static JsonObject Bound(JsonObject field, string word, string time)
    {
        var (kind, isLess) = (KindOf(time), word[0] == 'l');
        var (byClock, clock) = (With(field, word, time[..ClockLength]), TicksOf(time));
        JsonObject byInstant;
        long first,
            last;
        if (kind == DateTimeKind.Local)
        {
            var offset = TimeSpan.Parse(time.AsSpan(ClockLength).TrimStart('+'), CultureInfo.InvariantCulture);
            (byInstant, first, last) = (With(field, word, time), clock - offset.Ticks, clock - offset.Ticks);
        }
        else
        {
            // When clocks are put back, they pass the reading twice. Between the change and the second time they are
            // before it again.
            clock += word is "lte" or "gt" ? 1 : 0;
            (first, var change, last) = Passings(clock);
            byInstant = isLess
                ? Join("or", With(field, "lt", Format(first)), Between(change, last))
                : Join("or", With(field, "gte", Format(last)), Between(first, change));
        }

        // One of the two holds wherever the other does, so the zone needs only one test.
        var isWest = last > clock || (first == clock && TimeZoneInfo.Local.BaseUtcOffset < TimeSpan.Zero);
        return isWest == isLess
            ? Join("or", byClock, Join("and", byInstant, IsInstant(field, kind)))
            : Join("or", byInstant, Join("and", byClock, Not(IsInstant(field, kind))));

        JsonObject Between(long start, long end) => With(With(field, "gte", Format(start)), "lt", Format(end));
    }

    /// <summary>Whether the stored text is compared with the instant of such a constant.</summary>
    private static JsonObject IsInstant(JsonObject field, DateTimeKind kind)
    {
        // The date has a minus too, but no colon behind its digits.
        var text = With(field, "as", StoredPlace.Caseless);
        var zones = Enumerable
            .Range(0, MaxOffsetHours + 1)
            .Select(hours => string.Create(CultureInfo.InvariantCulture, $"-{hours:00}:"))
            .Concat(kind == DateTimeKind.Local ? ["+", "z"] : ["+"]);
        return Join("or", zones.Select(zone => With(text, "contains", zone)));
    }

    /// <summary>A change of the clocks can skip a reading, or repeat it.</summary>
    private static IEnumerable<string> InstantsOf(string time)
    {
        if (KindOf(time) == DateTimeKind.Local)
            return [time];
        var clock = TicksOf(time);
        var (first, _, last) = Passings(clock);
        return ((long[])[first, last]).Distinct().Where(each => each + OffsetAt(each) == clock).Select(Format);
    }

    /// <summary>
    /// The first and the last instant at which the local clocks reach a reading, and the instant between them at which
    /// they are put back. Mostly all three are the same.
    /// </summary>
    private static (long First, long Change, long Last) Passings(long clock)
    {
        var (low, change) = (clock - TimeSpan.TicksPerDay, clock + TimeSpan.TicksPerDay);
        var (before, after) = (OffsetAt(low), OffsetAt(change));
        while (before != after && change - low > 1)
        {
            var middle = low + ((change - low) / 2);
            (low, change) = OffsetAt(middle) == before ? (middle, change) : (low, middle);
        }

        var (early, late) = (clock - before, clock - after);
        if (early < change && change <= late)
            return (early, change, late);
        var only = early < change ? early : Math.Max(late, change);
        return (only, only, only);
    }

    private static long OffsetAt(long instant) =>
        TimeZoneInfo
            .Local.GetUtcOffset(new DateTime(Math.Clamp(instant, 0, DateTime.MaxValue.Ticks), DateTimeKind.Utc))
            .Ticks;

    private static long TicksOf(string time) =>
        DateTime.ParseExact(time.AsSpan(0, ClockLength), ClockFormat, CultureInfo.InvariantCulture).Ticks;

    /// <summary>Undoes <see cref="Any"/>: the field of the list, if there is one, and that within an element.</summary>
    private static (JsonObject? Owner, JsonObject Element) SplitAtStar(JsonObject field)
    {
        var path = (string)field["path"]!;
        var steps = PathSyntax.Read(path, isStored: false).ToList().IndexOf(PathStep.Star);
        if (steps < 0)
            return (null, field);
        var star = path.LastIndexOf("[*]", StringComparison.Ordinal);
        var (owner, element) = (With(field, "path", path[..star]), With(field, "path", $"${path[(star + 3)..]}"));
        owner.Remove("as");
        foreach (var perStep in (string[])["defaults", "unset"])
        {
            owner["read"]!.AsObject().Remove(perStep);
            (element["read"]![perStep] as JsonArray)?.RemoveRange(0, steps);
        }

        return (owner, element);
    }

    private static JsonObject OneOf(JsonObject field, IEnumerable<string?> times) =>
        InForms(field, times.Distinct(StringComparer.Ordinal).Select(time => (JsonNode?)time));
}

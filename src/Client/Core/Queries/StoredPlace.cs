using System.Collections;
using System.Globalization;
using System.Linq.Expressions;
using System.Reflection;
using System.Text.Json.Nodes;
using GrainDb.Shared;

namespace GrainDb.Client.Core.Queries;

/// <summary>
/// Where an expression finds its value in the stored JSON, and what a read gives where the JSON lacks it. Trial reads
/// tell that, so initial values, constructors and the serializer's settings all count.
/// </summary>
/// <param name="Source">The expression, for messages.</param>
/// <param name="Shape">Of its values.</param>
/// <param name="Document">The shape of the whole stored value.</param>
/// <param name="Use">Where the expression stands, for messages.</param>
internal sealed record StoredPlace(Expression Source, ValueShape Shape, ValueShape Document, Use Use)
{
    public const string Caseless = "caseless",
        Lowercase = "lowercase",
        Trimmed = "trimmed",
        Counted = "count";

    /// <summary>The database takes no longer default.</summary>
    private const int MaxDefaultLength = 1024;

    /// <summary>An initial value within so many days of the present probably comes from a clock.</summary>
    private const int ClockDays = 1;

    private static readonly PartShape Counts = new(typeof(int), count => JsonValue.Create((int)count));

    public string Path { get; init; } = "$";

    /// <summary>For each step of the path: the value here if that step is the first that is missing.</summary>
    public object?[] Missing { get; init; } = [];

    /// <summary>The <c>as</c> of its field, unless that is a time.</summary>
    public string? Reading { get; init; }

    /// <summary>Whether it is a text in capitals, which is read as <see cref="Caseless"/>.</summary>
    public bool IsUpper { get; init; }

    /// <summary>Whether <see cref="Steady"/> has replaced an initial value.</summary>
    public bool HasVaryingDefault { get; private init; }

    /// <summary>Of a pair of a dictionary: the shape of its key. <see cref="Shape"/> is that of its value.</summary>
    public ValueShape? PairKey { get; init; }

    /// <summary>The collection in whose elements the path begins; null if it begins at the stored value.</summary>
    public StoredPlace? List { get; private init; }

    /// <summary>The values that an object has here after a read: one, none, or one for each element.</summary>
    public Func<object, IEnumerable<object?>> ValuesIn { get; private init; } = whole => [whole];

    /// <summary>Gets each computed member that a place below this one names.</summary>
    public List<ComputedMember>? Computed { get; init; }

    public ScalarForm Scalars => Shape.Scalars;

    public StoredItems Items =>
        Shape.FindItems()
        ?? throw Expressions.Refuse(Source, $"it is not stored as a list or dictionary; {Advice.Instead(Use)}");

    /// <summary>What a read makes of an empty collection here. A serializer can fill the initial one.</summary>
    public IEnumerable? Emptied => ReadInOwner?.Invoke(Items.Keys is null ? "[]" : "{}") as IEnumerable;

    /// <summary>For each step of the path: its <see cref="NamedMember.Unset"/>. The list can end early.</summary>
    private object?[][] Unset { get; init; } = [];

    /// <summary>Whether its path has the key of a dictionary of GUIDs.</summary>
    private bool HasGuidKeys { get; init; }

    /// <summary>The constant behind <c>??</c> among <see cref="Missing"/>. C# may have widened its type.</summary>
    private object? Fallback { get; init; }

    /// <summary>Reads its owner with this JSON here, and returns the value here.</summary>
    private Func<string, object?>? ReadInOwner { get; init; }

    /// <summary>Null for a default <c>ImmutableArray</c> too.</summary>
    public static List<object?>? ItemsOf(object? collection) =>
        collection is IEnumerable items ? ValueShape.Try(() => items.Cast<object?>().ToList()) : null;

    public StoredPlace Member(MemberExpression access)
    {
        var (name, owner) = (access.Member.Name, access.Expression!.Type);
        if (PairKey is not null)
            return PartOfPair(isKey: name == "Key");
        if (name == "Value" && Nullable.GetUnderlyingType(owner) is not null)
            return this;
        if (name is "Count" or "Length" && Shape.FindItems() is not null)
            return Count(access);
        var member = Shape.FindMember(access.Member)
            ?? throw Expressions.Refuse(
                access,
                $"the serializer does not store that member; {Advice.ForPartOf(owner, Use)}"
            );
        var step =
            PathSyntax.IsPlainName(member.Name) && !member.HasTwin ? $".{member.Name}" : PathSyntax.Quote(member.Name);
        var blank = member.Get is null ? null : Read("{}") ?? Read(SampleWithout(member.Name));
        var place = Below(
            access,
            step,
            member.Shape,
            each => Expressions.Get(access.Member, each),
            blank is null ? OfSubclasses() : Get(blank)
        ) with
        {
            Unset = [.. Missing.Select((_, before) => Unset.ElementAtOrDefault(before) ?? []), member.Unset],
            ReadInOwner = json => Get(Read($"{{{JsonValue.Create(member.Name).ToJsonString()}:{json}}}")),
        };
        if (member.Get is null && access.Member is PropertyInfo { SetMethod: null } property && Shape.HasParts)
            NoteComputed(place, property);
        return place;

        // If the classes disagree, the default of the type is at least what a serializer leaves out.
        object? OfSubclasses() =>
            member.Get is not null
            && Shape
                .Subclasses.Select(each => Get(each.TryRead("{}")))
                .DistinctBy(each => each is ValueType or string ? each : each?.GetType())
                .ToList()
                is [{ } common]
                ? common
                : member.LeftOut;

        object? Get(object? holder) => holder is null ? null : ValueShape.Try(() => member.Get?.Invoke(holder));
    }

    /// <summary>An element of a list, or the value of a key.</summary>
    public StoredPlace Item(Expression source, object? index)
    {
        if (Items.Keys is null && index is int position and >= 0)
        {
            RequireOnlyStoredItems();
            return Below(
                source,
                $"[{position}]",
                Items.Values,
                list => ItemsOf(list)?.ElementAtOrDefault(position),
                lacking: null
            );
        }

        if (Items.Keys is null || index is null)
            throw Expressions.Refuse(source, "give it a position from zero, or a key of a dictionary");
        var emptied = Emptied;
        if (Expressions.IgnoresCase(Expressions.ComparerOf(emptied), source))
            throw Expressions.Refuse(source, $"its keys ignore case; {Advice.ForCaselessKey(Use)}");
        if (index is DateTime or DateTimeOffset)
            throw Expressions.Refuse(
                source,
                "equal times can be stored under different names; use DateOnly keys, "
                    + "or write Any(pair => pair.Key == time && …)"
            );
        return Below(source, PathSyntax.Quote(NameOf(index)), Items.Values, ValueIn, ValueIn(emptied)) with
        {
            HasGuidKeys = HasGuidKeys || index is Guid,
        };

        object? ValueIn(object? all) => all is IDictionary pairs && pairs.Contains(index) ? pairs[index] : null;
    }

    public StoredPlace Count(Expression source)
    {
        RequireOnlyStoredItems();
        return AsCount(list => ItemsOf(list)?.Count) with { Source = source };
    }

    /// <summary>The number of stored items, or a number that stands for the collection where it is missing.</summary>
    public StoredPlace AsCount(Func<object?, int?> ofMissing) =>
        this with
        {
            Shape = Counts,
            Reading = Counted,
            Missing = [.. Missing.Select(ofMissing).Cast<object?>()],
        };

    /// <summary>An element or pair, as the <c>$</c> of a condition in <c>any</c>.</summary>
    public StoredPlace Element() =>
        new(Source, Items.Values, Document, Use)
        {
            PairKey = Items.Keys is { } keys ? new PartShape(keys, key => NameOf(key)) : null,
            List = this,
            ValuesIn = whole => ValuesIn(whole).SelectMany(list => ItemsOf(list) ?? []),
            Computed = Computed,
        };

    public StoredPlace PartOfPair(bool isKey) =>
        Below(
            Source,
            isKey ? "[0]" : "[1]",
            isKey ? PairKey! : Shape,
            pair => Expressions.PropertyOf(pair, isKey ? "Key" : "Value"),
            lacking: null
        );

    /// <summary>Every element, by <c>[*]</c>.</summary>
    public StoredPlace Elements() =>
        Items.Keys is null
            ? Element() with
            {
                Path = $"{Path}[*]",
                Missing = new object?[Missing.Length],
            }
            : throw Expressions.Refuse(
                Source,
                "an index cannot have all of a dictionary; give it the value of one key"
            );

    /// <summary>One of <see cref="ValueShape.IdParts"/>. It takes the constants of the whole.</summary>
    public StoredPlace IdPart(string path)
    {
        var steps = PathSyntax.Read($"${path}", isStored: false).ToList();
        return this with
        {
            Path = Path + path,
            Missing = [.. Missing, .. new object?[steps.Count]],
            Shape = new PartShape(Shape.Plain, whole =>
                steps
                    .Aggregate(Shape.Write(whole), (json, step) =>
                        step.Name is null ? json?[step.Position] : json?[step.Name]
                    )
                    ?.DeepClone()
            ),
        };
    }

    /// <summary>The same text in another reading.</summary>
    public StoredPlace As(string reading, Expression source) =>
        Reading is null || (reading == Caseless && IsUpper)
            ? this with
            {
                Reading = reading,
                Source = source,
                IsUpper = false,
            }
            : throw Expressions.Refuse(
                source,
                "it can only trim a string, change its case or ignore that; use one of them"
            );

    /// <exception cref="NotSupportedException">The stored values have another order than those in C#.</exception>
    public StoredPlace RequireOrder() =>
        Scalars.HasOrder
            ? this
            : throw Expressions.Refuse(
                Source,
                $"its stored form does not have the order of its values; {Advice.ForDisorder(Shape.Plain, Use)}"
            );

    /// <summary>
    /// An initial value from a clock or from chance differs at each read. It would move its rows between the pages of
    /// an order, so there it counts as the default of its type.
    /// </summary>
    /// <param name="again">The same place after other trial reads.</param>
    public StoredPlace Steady(StoredPlace again)
    {
        var varies = Missing
            .Zip(again.Missing, (one, other) => IsOfClock(one) || (one is ValueType or string && !one.Equals(other)))
            .ToList();
        return this with
        {
            Missing = [.. Missing.Zip(varies, (one, each) => each ? Expressions.DefaultOf(Shape.Declared) : one)],
            HasVaryingDefault = varies.Contains(true),
        };
    }

    /// <summary>
    /// The same with a constant for null. The database can only let a stored null count as missing, so a missing value
    /// must be read as null too, or as this constant.
    /// </summary>
    public StoredPlace OrElse(object? fallback)
    {
        if (fallback is null)
            return this;
        var unset = Missing.Select((_, step) => Unset.ElementAtOrDefault(step) ?? []).ToList();
        if (
            Missing is []
            || Missing
                .Zip(unset)
                .Any(step => step.First?.Equals(fallback) == false && !step.Second.Contains(value: null))
        )
            throw Expressions.Refuse(
                Source,
                "?? can replace null here only in a member that is null where it is missing; "
                    + $"remove its initializer or that of its owner, or {Advice.Instead(Use)}"
            );
        return this with
        {
            Fallback = fallback,
            Missing = Array.ConvertAll(Missing, each => each ?? fallback),
            Unset = [.. unset.Select(object?[] (each) => [.. each.Append(element: null).Distinct()])],
        };
    }

    public JsonObject ToField()
    {
        var (json, read) = (ToPlainField(), new JsonObject());
        if (Document.IgnoresCase)
            read["ignoreCase"] = true;
        if (Document.HasRefs)
            read["refs"] = true;
        if (Array.Exists(Missing, each => each is not null))
            read["defaults"] = new JsonArray(Array.ConvertAll(Missing, WriteMissing));
        if (WriteUnset() is { } unset)
            read["unset"] = unset;
        if (Reading is null && Scalars.MemberType is { } type)
            read["type"] = type;
        if (HasGuidKeys)
            read["guidKeys"] = true;
        json["read"] = read;
        return json;
    }

    /// <summary>
    /// An index serves any defaults, but its own best. One of a single step is the same for all queries.
    /// </summary>
    public JsonObject ToIndexField()
    {
        KeyForms.RequireOneForm(this);
        var json = (Reading == Lowercase ? this with { Reading = Caseless } : this).ToPlainField();
        var read = new JsonObject();
        if (Missing is [{ } only])
            json["default"] = WriteMissing(only);
        else if (Array.Exists(Missing, each => each is not null))
            read["defaults"] = new JsonArray(Array.ConvertAll(Missing, WriteMissing));
        if (WriteUnset() is { } unset)
            read["unset"] = unset;
        if (read.Count > 0)
            json["read"] = read;
        return json;
    }

    /// <summary>A time, or a number of seconds, milliseconds or ticks, that is about the present.</summary>
    private static bool IsOfClock(object? value)
    {
        var now = DateTimeOffset.UtcNow;
        value = (value as DateTime?)?.Ticks
            ?? (value as DateTimeOffset?)?.Ticks
            ?? ((value as DateOnly?)?.DayNumber * TimeSpan.TicksPerDay)
            ?? value;
        return IsNear(now.ToUnixTimeSeconds(), 1)
            || IsNear(now.ToUnixTimeMilliseconds(), 1000)
            || IsNear(now.Ticks, TimeSpan.TicksPerSecond);

        bool IsNear(double present, double second) =>
            value is int or uint or long or double
            && Math.Abs(Convert.ToDouble(value, CultureInfo.InvariantCulture) - present)
                < second * TimeSpan.SecondsPerDay * ClockDays;
    }

    private JsonNode? WriteMissing(object? value)
    {
        var isFallback = value is not null && ReferenceEquals(value, Fallback);
        var json =
            isFallback && !Shape.Plain.IsInstanceOfType(value)
                ? Scalars.Write(value, Source)
                : Scalars.WriteMissing(value);
        return value is string && json?.ToJsonString().Length > MaxDefaultLength
            ? throw Expressions.Refuse(
                Source,
                $"{(isFallback ? "the text behind ??" : "its initial value")} has more than {MaxDefaultLength} bytes; "
                    + "shorten it"
            )
            : json;
    }

    /// <summary>Null unless a read makes another value of one that is stored. An owner can only be null.</summary>
    private JsonArray? WriteUnset()
    {
        var own = Reading == Counted ? -1 : Missing.Length - 1;
        JsonArray[] steps =
        [
            .. Unset
                .Zip(Missing, (stored, read) => stored.Where(each => !Equals(each, read)))
                .Select(
                    (values, step) =>
                        new JsonArray([
                            .. values
                                .Where(each => each is null || step == own)
                                .SelectMany(each => Scalars.SpellingsOf(each, Source)),
                        ])
                ),
        ];
        return Array.Exists(steps, each => each.Count > 0) ? new JsonArray([.. steps]) : null;
    }

    private JsonObject ToPlainField()
    {
        var json = new JsonObject { ["path"] = Path };
        if ((Scalars.IsTime ? "time" : Reading) is { } reading)
            json["as"] = reading;
        return json;
    }

    private StoredPlace Below(
        Expression source,
        string step,
        ValueShape shape,
        Func<object, object?> get,
        object? lacking
    ) =>
        new(source, shape, Document, Use)
        {
            Path = Path + step,
            Unset = Unset,
            HasGuidKeys = HasGuidKeys,
            Missing = [.. Missing.Select(owner => owner is null ? null : ValueShape.Try(() => get(owner))), lacking],
            List = List,
            ValuesIn = whole => ValuesIn(whole).OfType<object>().Select(owner => ValueShape.Try(() => get(owner))),
            Computed = Computed,
        };

    /// <summary>An index or a unique rule only takes what is stored, and so promises nothing about a read.</summary>
    private void NoteComputed(StoredPlace place, PropertyInfo property)
    {
        if (Use != Use.IndexField && ComputedMember.AsksClock(property))
            throw Expressions.Refuse(
                place.Source,
                "it depends on the present time, but is stored as it was at the last save; "
                    + "use the members that it is computed from"
            );
        Computed?.Add(
            new(place, Shape.TryRead("{}") is { } blank ? ValueShape.Try(() => property.GetValue(blank)) : null)
        );
    }

    private object? Read(string json) => ReadInOwner?.Invoke(json) ?? Shape.TryRead(json);

    /// <summary>An object for a constructor that refuses empty arguments.</summary>
    private string SampleWithout(string member)
    {
        var json = new JsonObject();
        foreach (var (name, declared) in Shape.Arguments.Where(each => each.Name != member))
        {
            JsonNode? sample =
                declared == typeof(string) ? JsonValue.Create("a@b.example")
                : declared == typeof(Guid) ? JsonValue.Create(Guid.AllBitsSet)
                : Type.GetTypeCode(declared) is >= TypeCode.SByte and <= TypeCode.Decimal ? JsonValue.Create(1)
                : declared.IsArray
                || (declared.GenericTypeArguments is [_] && typeof(IEnumerable).IsAssignableFrom(declared))
                    ? new JsonArray()
                : null;
            if (sample is not null)
                json[name] = sample;
        }

        return json.ToJsonString();
    }

    private void RequireOnlyStoredItems()
    {
        _ = Items;
        if (ItemsOf(Emptied) is [_, ..])
            throw Expressions.Refuse(Source, "each read adds its initial items to the stored ones; let it begin empty");
    }

    /// <summary>A read leaves a text as it is stored. Of any other key, a written dictionary shows the name.</summary>
    private string NameOf(object key) =>
        key as string
        ?? ValueShape.Try(() =>
        {
            var pairs = (IDictionary)Shape.Read("{}")!;
            pairs[key] = Expressions.DefaultOf(Items.Values.Declared);
            return Shape.Write(pairs)!.AsObject().Last().Key;
        })
        ?? (key is int or long or Guid ? Convert.ToString(key, CultureInfo.InvariantCulture) : null)
        ?? throw Expressions.Refuse(Source, "the stored form of its keys is unknown; declare it as a Dictionary");
}

using System.Globalization;
using System.Text.Json;
using GrainDb.Shared;

namespace GrainDb.Engine.Sagas;

/// <summary>
/// A reference to a value of a saga, such as <c>$.input.lines[0].sku</c>: a root, then names of members and indexes.
/// <para>
/// Releases up to 0.2.0 take all that stands between two dots for one name. Their sagas keep that reading, because a
/// participant refuses a call whose input differs from the first. Other sagas have
/// <see cref="SagaState.HasExtendedPaths"/>: indexes, quoted names, and steps and signals with a dot in their name.
/// That reading only finds values where the plain one finds none.
/// </para>
/// </summary>
/// <remarks>
/// The first row of a saga says which reading it has. A mark in the definition would not do, because stored definitions
/// never change, and their new sagas would keep the old reading for ever.
/// </remarks>
internal sealed class SagaPath
{
    private const string Prefix = "$.";
    private const string Steps = "steps";
    private const string Signals = "signals";

    private readonly string _text;

    /// <summary>What stands between the dots. The first segment is the root.</summary>
    private readonly Segment[] _segments;

    /// <summary>Of a path with quoted names: how releases up to 0.4.0 read it. That reading comes first.</summary>
    private readonly SagaPath? _unquoted;

    private SagaPath(string text, Segment[] segments, SagaPath? unquoted) =>
        (_text, _segments, _unquoted) = (text, segments, unquoted);

    /// <summary>Whether the path ends with <c>?</c>, and so gives null if it finds nothing.</summary>
    public bool IsOptional { get; private set; }

    /// <summary>Whether the path reads a signal.</summary>
    public bool IsOfSignal => Root.Text == Signals;

    /// <summary>The reason of a saga that is stuck because the path finds nothing.</summary>
    public string NotFound => $"'{_text}' finds nothing; if the value may be absent, write '{_text}?'";

    private Segment Root => _segments[0];

    /// <summary>Returns the path that a string of a template stands for; null if it is a text.</summary>
    /// <param name="text">The string.</param>
    /// <param name="isStrict">See <see cref="SagaDefinition.IsStrict"/>. Otherwise <c>?</c> is part of a name.</param>
    public static SagaPath? Of(string text, bool isStrict)
    {
        if (!text.StartsWith(Prefix, StringComparison.Ordinal))
            return null;
        var isOptional = isStrict && text.EndsWith('?');
        var path = Parse(isOptional ? text[..^1] : text);
        path.IsOptional = isOptional;
        return path;
    }

    public override string ToString() => IsOptional ? $"{_text}?" : _text;

    private static SagaPath Parse(string text)
    {
        var plain = new SagaPath(
            text,
            Array.ConvertAll(text[Prefix.Length..].Split('.'), Segment.Parse),
            unquoted: null
        );
        return text.Contains("[\"", StringComparison.Ordinal) && ReadSteps(text) is { } steps
            ? new(text, [.. Segment.Of(steps)], plain)
            : plain;
    }

    /// <summary>Returns why no saga can use the path; null if one can. It accepts all stored paths.</summary>
    public string? FindProblem(IReadOnlySet<string> earlierSteps) =>
        _segments switch
        {
            _ when _unquoted is not null && _unquoted.FindProblem(earlierSteps) is null => null,
            [{ Text: "id" }] or [{ Name: "input" }, ..] or [{ Text: Signals }, _, ..] => null,
            [{ Text: Steps }, var step, ..] => Sources().Any(source => earlierSteps.Contains(source.Name))
                ? null
                : $"'{step.Name}' is not an earlier step",
            _ => $"'{_text}' is unknown; use $.id, $.input, $.steps.{{name}} or $.signals.{{name}}",
        };

    /// <summary>Returns why the path cannot give what its author means; null if it can.</summary>
    public string? FindUnsupported()
    {
        if (ReadSteps(_text) is null)
            return $"'{_text}' is not supported; a path has only .member, [\"any name\"] and [n], with n from 0";
        return
            _segments is [{ Text: Signals }, var signal, ..]
            && !SagaDefinition.IsName(signal.Name, SagaLimits.MaxNameLength)
            ? $"'{_text}' names no signal; a signal's name is 1 to {SagaLimits.MaxNameLength} of A-Z a-z 0-9 . _ -"
            : null;
    }

    public bool MayRead(string signal) => IsOfSignal && Sources().Any(source => source.Name == signal);

    public bool MayReadOutputOf(string step) => Root.Text == Steps && Sources().Any(source => source.Name == step);

    /// <summary>Returns the value; undefined if it is missing.</summary>
    public JsonElement Resolve(SagaState saga) =>
        Root switch
        {
            _ when _unquoted?.Resolve(saga) is { } earlier
                    && (earlier.ValueKind != JsonValueKind.Undefined || !saga.HasExtendedPaths) => earlier,
            { Text: "id" } => Below(JsonSerializer.SerializeToElement(saga.Id, SagaJson.Options), 0, saga),
            { Name: "input" } => Below(saga.Input, 0, saga),
            { Text: Steps } => BelowSource(saga.OutputOf, saga),
            { Text: Signals } => BelowSource(saga.PayloadOf, saga),
            _ => default,
        };

    /// <summary>Null unless it is the path of a single value.</summary>
    private static List<PathStep>? ReadSteps(string text)
    {
        try
        {
            var steps = PathSyntax.Read(text, isStored: false).ToList();
            return steps.Contains(PathStep.Star) ? null : steps;
        }
        catch (FormatException)
        {
            return null;
        }
    }

    /// <summary>The steps or signals that the path can mean, the shortest first, and where each ends.</summary>
    private IEnumerable<(string Name, int Last)> Sources()
    {
        var before = "";
        for (var last = 1; last < _segments.Length && before.Length < SagaLimits.MaxNameLength; last++)
        {
            yield return (before + _segments[last].Name, last);
            before += $"{_segments[last].Text}.";
        }
    }

    private JsonElement BelowSource(Func<string, JsonElement> valueOf, SagaState saga) =>
        (saga.HasExtendedPaths ? Sources() : Sources().Take(1))
            .Select(source => Below(valueOf(source.Name), source.Last, saga))
            .FirstOrDefault(found => found.ValueKind != JsonValueKind.Undefined);

    /// <summary>Follows the rest of the path from the value that segment <paramref name="at"/> names.</summary>
    private JsonElement Below(JsonElement value, int at, SagaState saga)
    {
        value = ElementOf(value, _segments[at].Indexes, saga);
        foreach (var segment in _segments.AsSpan(at + 1))
        {
            if (value.ValueKind != JsonValueKind.Object)
                return default;

            // A member that is called `a[0]` comes first, as in the plain reading.
            value =
                value.TryGetProperty(segment.Text, out var member) ? member
                : value.TryGetProperty(segment.Name, out member) ? ElementOf(member, segment.Indexes, saga)
                : default;
        }

        return value;
    }

    private static JsonElement ElementOf(JsonElement value, int[] indexes, SagaState saga)
    {
        foreach (var index in indexes)
        {
            if (!saga.HasExtendedPaths || value.ValueKind != JsonValueKind.Array || index >= value.GetArrayLength())
                return default;
            value = value[index];
        }

        return value;
    }

    /// <summary>A name with its indexes, such as <c>rows[2][0]</c>. Any other text is a name as a whole.</summary>
    private sealed record Segment(string Text, string Name, int[] Indexes)
    {
        public static IEnumerable<Segment> Of(List<PathStep> steps)
        {
            for (var at = 0; at < steps.Count; )
            {
                var name = steps[at++].Name!;
                int[] indexes = [.. steps.Skip(at).TakeWhile(step => step.Name is null).Select(step => step.Position)];
                yield return new(name + string.Concat(indexes.Select(index => $"[{index}]")), name, indexes);
                at += indexes.Length;
            }
        }

        public static Segment Parse(string text)
        {
            var open = text.IndexOf('[', StringComparison.Ordinal);
            if (open <= 0 || text[^1] != ']')
                return new(text, text, []);
            var indexes = Array.ConvertAll(text[(open + 1)..^1].Split("]["), ParseIndex);
            return indexes.Contains(-1) ? new(text, text, []) : new(text, text[..open], indexes);
        }

        /// <returns>-1 if the text is no index.</returns>
        private static int ParseIndex(string digits) =>
            int.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out var index) ? index : -1;
    }
}

using System.Runtime.CompilerServices;
using GrainDb.Client.Core.Values;

namespace GrainDb.Client.Core.Members;

/// <summary>
/// Finds the objects of a stored document in the new one, as far as they have unknown members. JSON has no identities,
/// so a member is found by its name, a dictionary's value by its key, and a list's element by its content. An object
/// that is gone, or has another class, gets no <see cref="JsonPart.Counterpart"/>.
/// </summary>
internal sealed class PartMatcher
{
    /// <summary>
    /// Objects that stand in several places wait until the lists are matched, because equal content is better evidence
    /// than an equal place.
    /// </summary>
    private readonly Queue<(JsonPart Stored, JsonPart Written)> _shared = [];

    /// <exception cref="NotSupportedException">An element with unknown members may have changed.</exception>
    public static void Match(JsonPart stored, JsonPart written)
    {
        var matcher = new PartMatcher();
        matcher.Pair(stored, written);
        while (matcher._shared.TryDequeue(out var next))
            matcher.Pair(next.Stored, next.Written);
    }

    private static bool HaveSameClass(JsonPart stored, JsonPart written) =>
        stored.Class is { } old
        && written.Class is { } own
        && old.Kind == own.Kind
        && (old.Type == own.Type || old.Kind is ContractKind.List or ContractKind.Dictionary);

    private static NotSupportedException CannotFind(JsonPart element, string what) =>
        new(
            $"{what} has the stored member '{element.UnknownName}', which the class lacks, so the write could "
                + "erase that member. Add it to the class, with [JsonIgnore] if it may go. Its type is, or lies in, "
                + $"{ValueJson.NameOf(element.Class!.Type)}."
        );

    /// <summary>The parts around a collection. An element that refers back to them has not changed with them.</summary>
    private static HashSet<JsonPart> Surroundings(JsonPart collection)
    {
        HashSet<JsonPart> around = [];
        for (var part = collection; part is not null; part = part.Parent)
            around.Add(part);
        return around;
    }

    /// <summary>
    /// Returns what the class sees of each element. Both documents go through the serializer for that, because a stored
    /// element can lack members, or spell them otherwise.
    /// </summary>
    private static string?[] ContentsOf(JsonPart list, MemberContract items)
    {
        // Elements that refer to each other are compared one by one, so that the work stays linear.
        var outside = Surroundings(list);
        outside.UnionWith(list.Elements!.Select(element => element.Resolved));
        return [.. list.Elements!.Select(element => TryRewrite(items, element.Resolved, outside))];
    }

    private static string? TryRewrite(MemberContract contract, JsonPart part, HashSet<JsonPart> outside)
    {
        try
        {
            return contract.Rewrite(JsonPartWriter.WriteAlone(part, outside).Span);
        }
        catch (Exception exception) when (exception is not OutOfMemoryException)
        {
            return null; // the user's code refuses the part without its surroundings, so it counts as changed
        }
    }

    /// <summary>A read can change the spelling of a key, as that of a GUID in capitals.</summary>
    private static string RespellKey(JsonPart dictionary, JsonMember entry)
    {
        var alone = new JsonPart(parent: null) { Members = [entry] };
        var json = TryRewrite(dictionary.Class!, alone, Surroundings(dictionary))
            ?? throw CannotFind(entry.Value.Resolved, "A value of a dictionary may have another key now. It");
        var rewritten = JsonPartParser.Parse(System.Text.Encoding.UTF8.GetBytes(json), dictionary.Class!);
        return rewritten.Members?.FindLast(member => member.Role == MemberRole.Known)?.Name ?? entry.Name;
    }

    private void Pair(JsonPart stored, JsonPart written)
    {
        RuntimeHelpers.EnsureSufficientExecutionStack();
        if (stored.UnknownName is null || stored.Counterpart is not null || written.Counterpart is not null)
            return;
        if (!HaveSameClass(stored, written))
            return;
        stored.Counterpart = written;
        written.Counterpart = stored;
        if (stored.Elements is not null && written.Elements is not null)
            PairElements(stored, written);
        else if (stored.Members is not null && written.Members is not null)
            PairMembers(stored, written);
    }

    private void PairMembers(JsonPart stored, JsonPart written)
    {
        var values = new Dictionary<string, JsonPart>(StringComparer.Ordinal);
        foreach (var member in written.Members!.Where(member => member.Role == MemberRole.Known))
            values[member.Name] = member.Value.Resolved;

        // Of two members with one name, a read takes the last.
        foreach (var member in Enumerable.Reverse(stored.Members!).DistinctBy(member => member.Name))
        {
            var old = member.Value.Resolved;
            if (member.Role != MemberRole.Known || old.UnknownName is null || old.Class is null)
                continue;
            var value = values.GetValueOrDefault(member.Name);
            if (value is null && stored.Class!.Kind == ContractKind.Dictionary)
                value = values.GetValueOrDefault(RespellKey(stored, member));
            if (value is not null && old.IsShared)
                _shared.Enqueue((old, value));
            else if (value is not null)
                Pair(old, value);
        }
    }

    private void PairElements(JsonPart stored, JsonPart written)
    {
        if (stored.Class!.Items is not { } items)
            return;

        // Equal elements are paired in their order. What cannot be read alone equals nothing.
        var waiting = new Dictionary<string, Queue<JsonPart>>(StringComparer.Ordinal);
        List<JsonPart> added = [];
        foreach (var (content, element) in ContentsOf(written, items).Zip(written.Elements!))
        {
            if (content is null)
                added.Add(element.Resolved);
            else if (waiting.TryGetValue(content, out var equal))
                equal.Enqueue(element.Resolved);
            else
                waiting.Add(content, new([element.Resolved]));
        }

        List<JsonPart> missing = [];
        foreach (
            var equal in ContentsOf(stored, items)
                .Zip(stored.Elements!)
                .GroupBy(each => each.First, each => each.Second.Resolved)
        )
        {
            var kept = (equal.Key is null ? null : waiting.GetValueOrDefault(equal.Key)) ?? [];
            if (kept.Count > 0 && kept.Count < equal.Count())
                RequireAlike([.. equal]);
            foreach (var element in equal)
            {
                if (kept.TryDequeue(out var same))
                    Pair(element, same);
                else if (element is { UnknownName: not null, Class: not null })
                    missing.Add(element);
            }
        }

        // A missing element is gone only if no new one of its class can be what has become of it.
        added.AddRange(waiting.Values.SelectMany(rest => rest));
        var classes = added.DistinctBy(element => element.Class?.Type).ToList();
        if (missing.Find(element => classes.Exists(other => HaveSameClass(element, other))) is { } doubtful)
            throw CannotFind(doubtful, "An element of a list may have changed. It");
    }

    /// <summary>The class cannot tell which of these elements are gone, so that must make no difference.</summary>
    private static void RequireAlike(List<JsonPart> equal)
    {
        if (equal.Find(element => element.UnknownName is not null) is not { } marked)
            return;
        if (!equal.TrueForAll(element => element.Text.Span.SequenceEqual(marked.Text.Span)))
            throw CannotFind(marked, "One of several elements of a list that look alike is gone. Another one");
    }
}

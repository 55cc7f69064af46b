using System.Collections.Concurrent;
using System.Runtime.CompilerServices;

namespace GrainDb.Client.Core.Queries;

/// <summary>
/// Refuses a query of a <see cref="ComputedMember"/> if older values lack it, because the query would pass them over.
/// It looks once for each member and prefix, and only at a sample, so that a large prefix does not delay a program's
/// first query. Values that are older than a member lie all over a prefix, or first in it.
/// </summary>
/// <param name="connection">Lives as long as the client or storage, which then remembers what has passed.</param>
/// <param name="keyspace">Tells apart the keyspaces of one connection.</param>
/// <param name="describe">The key and the value of a match.</param>
internal sealed class ComputedCheck<TItem>(
    object connection,
    string keyspace,
    Func<TItem, (string Key, object? Value)> describe
)
{
    private const int MaxExamined = 100_000;

    /// <summary>A serializer that leaves out defaults can make most values lack the member.</summary>
    private const int MaxRead = 1_000;

    /// <summary>Each tenant can have a prefix.</summary>
    private const int MaxRemembered = 10_000;

    private static readonly ConditionalWeakTable<object, ConcurrentDictionary<string, bool>> Passed = [];

    /// <exception cref="NotSupportedException">A value lacks one of the query's computed members.</exception>
    public async Task RequireStoredAsync(QueryText query, Func<QueryText, Task<FoundPage<TItem>>> read)
    {
        var passed = Passed.GetOrCreateValue(connection);
        foreach (var member in query.Computed)
        {
            var lacking = new QueryText(query.Prefix, query.Suffix) { Limit = MaxRead }.And(member.IsLacking());
            var name = $"{keyspace} {Convert.ToBase64String(query.Prefix.Span)} {query.Suffix} {lacking.Where}";
            if (passed.ContainsKey(name))
                continue;
            if (await FindMissedAsync(member, lacking, read) is { } key)
                throw Expressions.Refuse(
                    member.Place.Source,
                    $"the value of {key} was saved without this computed property, and the database cannot compute "
                        + "it; load such values and save them again"
                );
            if (passed.Count >= MaxRemembered)
                passed.Clear();
            passed[name] = true;
        }
    }

    private async Task<string?> FindMissedAsync(
        ComputedMember member,
        QueryText next,
        Func<QueryText, Task<FoundPage<TItem>>> read
    )
    {
        var (examined, found) = (0L, 0);
        try
        {
            do
            {
                var page = await read(next);
                foreach (var (key, value) in page.Items.Select(describe))
                {
                    if (value is not null && member.IsMissedIn(value))
                        return key;
                }

                (examined, found) = (examined + page.Examined, found + page.Items.Count);
                next = next with { Cursor = page.Cursor };
            } while (next.Cursor is not null && examined < MaxExamined && found < MaxRead);
        }
        catch (FormatException)
        {
            // The prefix has JSON of another class too. Only a query that matches such a value should fail for it.
        }

        return null;
    }
}

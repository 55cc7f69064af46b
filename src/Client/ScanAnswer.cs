using System.Runtime.CompilerServices;
using GrainDb.Client.Core.Bulk;
using GrainDb.Client.Http;
using GrainDb.Client.Wire;

namespace GrainDb.Client;

/// <summary>One page of a scan whose values are not parsed yet.</summary>
/// <param name="Answer">Has the rows.</param>
/// <param name="Page">The rest of the answer.</param>
/// <param name="From">The key near which it begins.</param>
internal sealed record ScanAnswer(Answer Answer, ScanPage Page, Key From)
{
    public IEnumerable<Key> Keys => Answer.ReadKeys(Page.Items);

    /// <param name="range">Which keys.</param>
    /// <param name="ask">Sends the request for a cursor, to the leader of the key near which that page begins.</param>
    /// <param name="readsAhead">
    /// False in a transaction, which would otherwise conflict over keys that its caller has never seen.
    /// </param>
    /// <param name="cancellationToken">Ends the enumeration.</param>
    public static async IAsyncEnumerable<ScanAnswer> ReadAllAsync(
        KeyRange range,
        Func<string?, Key, Task<Answer>> ask,
        bool readsAhead,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        if (readsAhead)
        {
            await foreach (var page in ReadAhead.PagesAsync<ScanAnswer>(ReadAsync, IsLast, cancellationToken))
                yield return page;
            yield break;
        }

        for (ScanAnswer? page = null; page is null || !IsLast(page); )
            yield return page = await ReadAsync(page);

        static bool IsLast(ScanAnswer answer) => answer.Page.Cursor is null;

        async Task<ScanAnswer> ReadAsync(ScanAnswer? before)
        {
            var from = before?.Keys.LastOrDefault(before.From) ?? range.FirstBound;
            var answer = await ask(before?.Page.Cursor, from);
            return new(answer, answer.Read(WireJson.Default.ScanPage), from);
        }
    }
}

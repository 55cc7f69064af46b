using System.Runtime.CompilerServices;
using GrainDb.Client.Core.Backend;

namespace GrainDb.Client.Core.Bulk;

/// <summary>Follows the cursor of a scan outside a transaction.</summary>
internal static class ScanPages
{
    /// <summary>Pages grow until they have at least so many rows. Larger ones save nothing more.</summary>
    private const int RowsPerLongPage = 4000;

    /// <summary>
    /// A value that is only lent (<see cref="ReadView.KeepsBytes"/>) is valid until the caller asks for the next page.
    /// </summary>
    /// <param name="request">That of the first page.</param>
    /// <param name="scan">Reads one page.</param>
    /// <param name="cancellationToken">Ends the enumeration.</param>
    public static async IAsyncEnumerable<StoredPage> ReadAsync(
        PageRequest request,
        Func<PageRequest, Task<StoredPage>> scan,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        var asked = 0;
        await foreach (var page in ReadAhead.PagesAsync<StoredPage>(AskAsync, IsLast, cancellationToken))
        {
            yield return page;

            // Not in a finally block: if the caller leaves early, other threads may still be parsing the page.
            page.Release?.Invoke();
        }

        static bool IsLast(StoredPage page) => page.Cursor is null;

        Task<StoredPage> AskAsync(StoredPage? before)
        {
            if (before is not null)
                request = request.After(before) with { RentsMemory = true };

            // The pages grow with what the caller has read, so one that it does not want is a small part of that.
            if (++asked > 2 && request.Limit < RowsPerLongPage)
                request = request with { Limit = 2 * request.Limit };
            return scan(request);
        }
    }
}

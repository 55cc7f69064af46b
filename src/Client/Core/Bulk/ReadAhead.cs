using System.Runtime.CompilerServices;

namespace GrainDb.Client.Core.Bulk;

/// <summary>Lets the database read the next page of a scan while the caller works on this one.</summary>
internal static class ReadAhead
{
    /// <summary>
    /// It reads ahead only once the caller has used up a page. Many callers stop within the first, and should not pay
    /// for a second.
    /// </summary>
    /// <param name="read">Reads the page after this one; the first for null.</param>
    /// <param name="isLast">Whether no page follows this one.</param>
    /// <param name="cancellationToken">Ends the enumeration.</param>
    public static async IAsyncEnumerable<TPage> PagesAsync<TPage>(
        Func<TPage?, Task<TPage>> read,
        Func<TPage, bool> isLast,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
        where TPage : class
    {
        var page = await read(null);
        yield return page;
        Task<TPage>? next = null;
        try
        {
            while (!isLast(page))
            {
                page = await (next ?? read(page));
                cancellationToken.ThrowIfCancellationRequested();
                next = isLast(page) ? null : read(page);
                yield return page;
            }
        }
        finally
        {
            // Nobody wants that page any more, nor its failure. Cancelling it would cost its connection.
            _ = next?.ContinueWith(
                static failed => failed.Exception,
                CancellationToken.None,
                TaskContinuationOptions.OnlyOnFaulted,
                TaskScheduler.Default
            );
        }
    }
}

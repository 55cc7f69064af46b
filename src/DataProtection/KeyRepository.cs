using System.Text;
using System.Xml.Linq;
using GrainDb.Client;
using Microsoft.AspNetCore.DataProtection.Repositories;

namespace GrainDb.DataProtection;

/// <summary>
/// One row for each key or revocation. A failure is thrown, because ASP.NET would take an empty list for a first start.
/// </summary>
/// <param name="connect">Called at the first use, because ASP.NET makes its options before most services.</param>
/// <param name="keyspace">A strong keyspace.</param>
internal sealed class KeyRepository(Func<GrainDbClient> connect, string keyspace) : IXmlRepository
{
    private const string Elements = "data-protection/elements/";
    private const string FirstWriter = "data-protection/first-writer";

    /// <summary>After this time another instance takes over from one that has stored no first key.</summary>
    private static readonly TimeSpan FirstWritersTime = TimeSpan.FromSeconds(15);

    private static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(100);

    private volatile Keyspace<Blob>? _opened;
    private volatile bool _wasFirstWriter;

    public IReadOnlyCollection<XElement> GetAllElements() =>
        RunApart(ListAsync).ConvertAll(row => XElement.Parse(row.Value.Text));

    public void StoreElement(XElement element, string friendlyName)
    {
        var xml = Encoding.UTF8.GetBytes(element.ToString(SaveOptions.DisableFormatting));

        // The name need not be unique, so it cannot be the row's key.
        RunApart(async () => await (await OpenAsync()).TryAddAsync($"{Elements}{Guid.CreateVersion7()}", xml));
    }

    /// <summary>
    /// Leaves the caller's synchronization context or grain, which the caller blocks. It also leaves the caller's
    /// execution context, because the client refuses these writes inside the delegate of a transaction.
    /// </summary>
    private static T RunApart<T>(Func<Task<T>> work)
    {
        using var suppressed = ExecutionContext.SuppressFlow();
        return Task.Run(work).GetAwaiter().GetResult();
    }

    /// <summary>
    /// An instance that finds no key makes one. If several did that at once, each could miss the key of another, and
    /// refuse its cookies: ASP.NET looks for an unknown key only in its first two minutes, and then once a day. So only
    /// one instance is told that there is no key, and the others wait for its key.
    /// </summary>
    private async Task<List<Entry<Blob>>> ListAsync()
    {
        var values = await OpenAsync();
        while (true)
        {
            var found = await values.ScanAsync(KeyRange.Prefix(Elements)).ToListAsync();
            if (found.Count > 0 || _wasFirstWriter)
                return found;
            if (await values.TryAddAsync(FirstWriter, Array.Empty<byte>(), FirstWritersTime) is not null)
                _wasFirstWriter = true;
            else
                await Task.Delay(Poll);
        }
    }

    /// <summary>
    /// Reads before it creates, because a creation needs a majority of the catalog even if the keyspace exists. An
    /// instance that starts in a region that is cut off would have no logins.
    /// </summary>
    private async Task<Keyspace<Blob>> OpenAsync()
    {
        if (_opened is { } opened)
            return opened;
        var client = connect();
        var values = client.Keyspace(keyspace);
        try
        {
            await values.ExistsAsync(FirstWriter);
        }
        catch (GrainDbException failure) when (failure.Code == "keyspace_not_found")
        {
            await client.CreateKeyspaceAsync(keyspace);
        }

        return _opened = values;
    }
}

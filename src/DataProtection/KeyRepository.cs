using System.Text;
using System.Xml.Linq;
using GrainDb.Client.Core;
using Microsoft.AspNetCore.DataProtection.Repositories;

namespace GrainDb.DataProtection;

/// <summary>
/// One row for each key or revocation. A failure is thrown, because ASP.NET would take an empty list for a first start.
/// </summary>
/// <param name="connect">Called at the first use, because a silo's node depends on many of the host's services.</param>
/// <param name="keyspace">A strong keyspace.</param>
internal sealed class KeyRepository(Func<IPlainValues> connect, string keyspace) : IXmlRepository
{
    private const string Elements = "data-protection/elements/";
    private const string FirstWriter = "data-protection/first-writer";

    /// <summary>After this time another instance takes over from one that has stored no first key.</summary>
    private static readonly TimeSpan FirstWritersTime = TimeSpan.FromSeconds(15);

    private static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(100);

    private volatile IPlainValues? _opened;
    private volatile bool _wasFirstWriter;

    // Task.Run leaves the caller's synchronization context or grain, which the caller blocks.
    public IReadOnlyCollection<XElement> GetAllElements() =>
        Task.Run(ListAsync).GetAwaiter().GetResult().ConvertAll(xml => XElement.Parse(Encoding.UTF8.GetString(xml)));

    public void StoreElement(XElement element, string friendlyName)
    {
        var xml = Encoding.UTF8.GetBytes(element.ToString(SaveOptions.DisableFormatting));

        // The name need not be unique, so it cannot be the row's key.
        Task.Run(async () =>
                await (await OpenAsync()).TryAddAsync(keyspace, $"{Elements}{Guid.CreateVersion7()}", xml, ttl: null)
            )
            .GetAwaiter()
            .GetResult();
    }

    /// <summary>
    /// An instance that finds no key makes one. If several did that at once, each could miss the key of another, and
    /// refuse its cookies: ASP.NET looks for an unknown key only in its first two minutes, and then once a day. So only
    /// one instance is told that there is no key, and the others wait for its key.
    /// </summary>
    private async Task<List<byte[]>> ListAsync()
    {
        var values = await OpenAsync();
        while (true)
        {
            var found = await values.ListAsync(keyspace, Elements);
            if (found.Count > 0 || _wasFirstWriter)
                return found;
            if (await values.TryAddAsync(keyspace, FirstWriter, [], FirstWritersTime))
                _wasFirstWriter = true;
            else
                await Task.Delay(Poll);
        }
    }

    /// <summary>
    /// Reads before it creates, because a creation needs a majority of the catalog even if the keyspace exists. An
    /// instance that starts in a region that is cut off would have no logins.
    /// </summary>
    private async Task<IPlainValues> OpenAsync()
    {
        if (_opened is { } opened)
            return opened;
        var values = connect();
        try
        {
            await values.ListAsync(keyspace, Elements);
        }
        catch (Exception failure) when (values.IsMissingKeyspace(failure))
        {
            await values.CreateKeyspaceAsync(keyspace);
        }

        return _opened = values;
    }
}

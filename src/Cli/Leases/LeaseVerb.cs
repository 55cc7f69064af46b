using System.CommandLine;
using System.Text.Json;
using GrainDb.Cli.Data;
using GrainDb.Cli.Running;
using GrainDb.Client;
using GrainDb.Client.Core;
using GrainDb.Client.Http;
using GrainDb.Interfaces.Leases;

namespace GrainDb.Cli.Leases;

/// <summary>A verb that sends one request about a lease that exists.</summary>
internal abstract class LeaseVerb : Verb
{
    private readonly Argument<string> _id;
    private readonly bool _takesDigest;

    /// <param name="name">The verb.</param>
    /// <param name="description">Its help.</param>
    /// <param name="takesDigest">Whether an operator, who does not know the id, can give the digest.</param>
    protected LeaseVerb(string name, string description, bool takesDigest)
        : base(name, description)
    {
        _takesDigest = takesDigest;
        _id = new("ID")
        {
            Description = takesDigest
                ? "The id that graindb lease grant has printed, or a digest from graindb lease list."
                : "The id that graindb lease grant has printed.",
        };
        Add(_id);
    }

    protected static string PathOfDigest(string digest) => $"{ListLeasesVerb.Route}/{UrlPath.Segment(digest)}";

    protected abstract Call Ask(string id);

    protected abstract void Print(VerbContext context, string id, JsonElement answer);

    protected sealed override async Task<int> RunAsync(VerbContext context, CancellationToken cancellationToken)
    {
        var given = context.Get(_id);
        var id = _takesDigest && LeaseDigest.IsValid(given) ? given : LeaseIds.Check(given);
        try
        {
            Print(context, id, await context.Connection.ReadAsync(Ask(id), cancellationToken));
            return ExitCode.Success;
        }
        catch (GrainDbException exception) when (exception.Code == Failure.LeaseEnded)
        {
            throw new VerbException($"The lease {id} has ended.", ExitCode.No);
        }
    }
}

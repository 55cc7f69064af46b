namespace Aspire.Hosting.ApplicationModel;

/// <summary>A GrainDb database: the program <c>graindb</c>, with all nodes in one process.</summary>
/// <remarks>Aspire derives Orleans' <c>ProviderType</c>, <c>GrainDb</c>, from the name of this class.</remarks>
public sealed class GrainDbResource : ExecutableResource, IResourceWithConnectionString
{
    internal const string EndpointName = "http";

    internal GrainDbResource(string name, string program, string dataDirectory)
        : base(name, program, dataDirectory) =>
        ConnectionStringExpression = ReferenceExpression.Create($"{new EndpointReference(this, EndpointName)}");

    /// <summary>The connection string for <c>GrainDb.Client</c> and for the providers of Orleans.</summary>
    public ReferenceExpression ConnectionStringExpression { get; internal init; }
}

using GrainDb.Api.OpenApi;
using Microsoft.AspNetCore.OpenApi;
using Microsoft.OpenApi;

namespace GrainDb.Api.Tests.OpenApi.Generator;

/// <summary>Writes the head of the document, without servers, so that all nodes return the same document.</summary>
internal sealed class DocumentTransformer : IOpenApiDocumentTransformer
{
    public Task TransformAsync(
        OpenApiDocument document,
        OpenApiDocumentTransformerContext context,
        CancellationToken cancellationToken
    )
    {
        document.Info = new OpenApiInfo
        {
            Title = "GrainDb",
            Version = StoredDocument.Name,
            Description =
                "A distributed, multi-version key-value database. Values are raw bytes with a Content-Type; everything "
                + "else is JSON. Versions are commit timestamps of 16 hex digits. Every GET route also supports HEAD. "
                + "Every error is an RFC 9457 problem document. Its outcome says whether the request took effect. "
                + "An operation's x-variants are bodies that replace the usual one if the request asks for them. "
                + "The schema of a stream is that of one line, or of the data of one event.",
        };
        document.Servers = [];
        document.AddComponent<IOpenApiSecurityScheme>(
            StoredDocument.SecurityScheme,
            new OpenApiSecurityScheme
            {
                Type = SecuritySchemeType.Http,
                Scheme = "bearer",
                Description =
                    "An API key, where the node requires one. In each operation, x-role is the lowest role, "
                    + "and x-scopes says whether keys that are limited to keyspaces can use it.",
            }
        );
        // The empty one: a node on loopback needs no key.
        document.Security =
        [
            new() { [new OpenApiSecuritySchemeReference(StoredDocument.SecurityScheme, document)] = [] },
            [],
        ];
        return Task.CompletedTask;
    }
}

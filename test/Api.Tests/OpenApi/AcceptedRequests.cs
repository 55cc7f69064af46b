namespace GrainDb.Api.Tests.OpenApi;

/// <summary>Fails a test if the server accepts a JSON body that the document forbids.</summary>
internal sealed class AcceptedRequests(HttpMessageHandler inner) : DelegatingHandler(inner)
{
    protected override async Task<HttpResponseMessage> SendAsync(
        HttpRequestMessage request,
        CancellationToken cancellationToken
    )
    {
        var response = await base.SendAsync(request, cancellationToken);
        if (
            response.IsSuccessStatusCode
            && request.Content
                is StringContent { Headers: { ContentType.MediaType: "application/json", ContentLength: > 0 } } body
        )
        {
            var json = await body.ReadAsStringAsync(cancellationToken);
            Contract.AssertKept(
                Contract.FaultsOfRequest(request.Method.Method, request.RequestUri!.PathAndQuery, json)
            );
        }

        return response;
    }
}
